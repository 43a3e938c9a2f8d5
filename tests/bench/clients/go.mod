module worker

go 1.24

require (
	github.com/redis/go-redis/v9 v9.24.0
	quorate.example/quorate.git/client/go v0.0.0
)
