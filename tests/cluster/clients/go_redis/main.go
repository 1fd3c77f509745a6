// This is the go-redis client of cluster_clients_test.sh: go_redis sentinel|replicas|cluster ADDRESSES.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func connect(mode string, addresses []string) redis.Cmdable {
	if mode != "cluster" {
		return redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: "mymaster", SentinelAddrs: addresses, ReplicaOnly: mode == "replicas"})
	}
	return redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses})
}

func main() {
	ctx := context.Background()
	client := connect(os.Args[1], strings.Split(os.Args[2], ","))
	if os.Args[1] == "replicas" {
		if info, err := client.Info(ctx).Result(); !strings.Contains(info, "raft_role:follower") {
			log.Fatalf("the client does not use a follower: %v", err)
		}
	}
	var keys []string
	var longestGap time.Duration
	errors, last := 0, time.Now()
	for afterKill := 0; afterKill < 200; time.Sleep(10 * time.Millisecond) {
		_, notKilled := os.Stat("killed")
		key := fmt.Sprint("go-redis:", len(keys)+errors)
		if err := client.Set(ctx, key, key, 0).Err(); err != nil {
			errors++
			afterKill = 0
			fmt.Println(err)
			continue
		}
		keys = append(keys, key)
		if notKilled == nil {
			afterKill++
		}
		if gap := time.Since(last); gap > longestGap {
			longestGap = gap
		}
		last = time.Now()
		if len(keys) == 20 {
			fmt.Println("writing")
		}
	}
	for _, key := range keys {
		if value, err := client.Get(ctx, key).Result(); value != key {
			log.Fatalf("the acknowledged key %s has the value %q: %v", key, value, err)
		}
	}
	fmt.Printf("verified %d keys; %d errors; longest gap %d ms\n", len(keys), errors, longestGap.Milliseconds())
}
