// Quorate through its Go binding: a put into the example's keyed store, a bare command of a caller, or a plain append.
// The addresses are the endpoints and the cluster's name. instance.go runs both machines.
package main

import (
	"context"
	"flag"
	"sync/atomic"

	"quorate.invalid/quorate.git/dataplane/client/go"
	"quorate.invalid/quorate.git/dataplane/client/go/example/kv"
)

var (
	kind = flag.String("kind", "put", "put, command or append")
	ctx  = context.Background()
)

type store struct {
	send  func(record []byte)
	open  func() *quorate.Consumer // of what this run has stored
	count atomic.Int64
}

func open(addresses []string, _ int) *store {
	client, s := must(quorate.Connect(ctx, addresses[0], addresses[1])), &store{}
	log, partition := "demo", uint32(0)
	switch *kind {
	case "put":
		keyed := must(kv.Open(ctx, client, "kv"))
		s.send = func(record []byte) {
			must(keyed.Set(ctx, kv.Entry{Key: string(record[:headBytes]), Value: string(record), Exists: true, Revision: kv.AnyRevision}))
		}
		log = "kv.changes"
	case "command":
		caller := must(client.Caller(ctx, "idle"))
		s.send = func(record []byte) { must(caller.Submit(ctx, record)) }
		log, partition = "idle", 1
	default:
		producer := must(client.Producer(ctx, log))
		s.send = func(record []byte) { must(producer.Append(ctx, quorate.Record{Value: record})) }
	}
	ends := must(client.Offsets(ctx, log))
	s.open = func() *quorate.Consumer {
		return must(client.Consumer(ctx, log, quorate.Partitions(partition), quorate.From(ends[partition].End), quorate.Follow()))
	}
	return s
}

func (s *store) append(_ int, records [][]byte) {
	for _, record := range records {
		s.send(record)
		s.count.Add(1)
	}
}

func (s *store) read(each func([]byte)) {
	const callLabel = 6
	for stored := s.open(); s.count.Load() != 0; {
		record := must(stored.Next(ctx))
		if *kind == "put" {
			record.Value = []byte(must(kv.Decode(record.Value)).Value)
		}
		if *kind != "command" || record.Headers[0].Value[0] == callLabel {
			each(record.Value)
			s.count.Add(-1)
		}
	}
}
