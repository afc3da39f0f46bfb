// The franz-go client of `scripts/bench waits`. waits_clients.py describes its arguments and output.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func report(event string, value []byte) {
	fmt.Printf("%s %s %d\n", event, value, time.Now().UnixMicro())
}

func connect(options ...kgo.Opt) *kgo.Client {
	logger := kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string { return fmt.Sprint(time.Now().UnixMilli(), " ") })
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.WithLogger(logger))...)
	if err != nil {
		panic(err)
	}
	return client
}

func produce(topics []string) {
	producer := connect()
	for range time.Tick(50 * time.Millisecond) {
		value := fmt.Append(nil, time.Now().UnixMicro())
		report("sent", value)
		producer.Produce(context.Background(), &kgo.Record{Topic: topics[0], Key: value, Value: value}, func(_ *kgo.Record, err error) {
			report(map[bool]string{true: "acked", false: "failed"}[err == nil], value)
		})
		for _, topic := range topics[1:] {
			producer.Produce(context.Background(), &kgo.Record{Topic: topic, Value: []byte("0")}, nil)
		}
	}
}

func main() {
	consumer := connect(kgo.ConsumerGroup(os.Args[2]), kgo.ConsumeTopics(os.Args[3:]...),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { report("assigned", []byte("0")) }))
	go produce(os.Args[3:])
	for {
		consumer.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) { report("read", record.Value) })
	}
}
