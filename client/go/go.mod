module quorate.example/quorate.git/client/go

go 1.19
