// The command of the store "kv". In this folder, beside quorate dev:
//
//	quorate machine create kv && quorate log create kv.changes
//	go run . serve &
//	go run . -ttl 10s -if 0 put lock ada
//	go run . watch lock
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	"quorate.invalid/quorate.git/dataplane/client/go"
	"quorate.invalid/quorate.git/dataplane/client/go/example/kv"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	var change kv.Entry
	flag.DurationVar(&change.TTL, "ttl", 0, "delete the key after this time")
	flag.Uint64Var(&change.Revision, "if", kv.AnyRevision, "the `revision` that the key must have; 0: it must not exist")
	flag.Parse()
	ctx, show := context.Background(), func(entry kv.Entry) { fmt.Printf("%d %t %q\n", entry.Revision, entry.Exists, entry.Value) }
	cluster := must(quorate.Connect(ctx, "", ""))
	store := must(kv.Open(ctx, cluster, "kv"))
	switch change.Key = flag.Arg(1); fmt.Sprint(flag.Arg(0), flag.NArg()) {
	case "serve1":
		machine := must(cluster.Machine(ctx, "kv", kv.NewStore("kv")))
		<-machine.Done()
		log.Fatal(machine.Err())
	case "put3":
		change.Value, change.Exists = flag.Arg(2), true
		fallthrough
	case "delete2":
		fmt.Println(must(store.Set(ctx, change)))
	case "get2":
		entry, _, err := store.Get(ctx, change.Key)
		show(must(entry, err))
	case "watch2":
		log.Fatal(store.Watch(ctx, change.Key, show))
	default:
		log.Fatal("usage: kvctl serve | get KEY | watch KEY | [-ttl TIME] [-if REVISION] (put KEY VALUE | delete KEY)")
	}
}
