module shorten

go 1.19

require quorate.example/quorate.git/client/go v0.0.0

replace quorate.example/quorate.git/client/go => ../../client/go
