module ycsb

go 1.24

require (
	github.com/gocql/gocql v1.7.0
	github.com/pingcap/go-ycsb v1.0.3
	github.com/redis/go-redis/v9 v9.24.0
	go.etcd.io/etcd/client/v3 v3.6.17
)
