package main

import (
	"context"
	"os"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type franz struct{ groupOptions []kgo.Opt }

var background = context.Background()

func (franz) options(more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(scenario.Brokers...), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
}

func (f franz) create() {
	admin := must(kgo.NewClient(f.options()...))
	defer admin.Close()
	request := kmsg.NewCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: scenario.Topic, NumPartitions: 2, ReplicationFactor: 3}}
	check(kerr.ErrorForCode(must(request.RequestWith(background, admin)).Topics[0].ErrorCode))
}

func (f franz) produce(one round) {
	codecs := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}
	options := f.options(kgo.ProducerBatchCompression(codecs[one.Codec]), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if one.Ending != "" {
		options = append(options, kgo.TransactionalID(scenario.Topic))
	}
	producer := must(kgo.NewClient(options...))
	defer producer.Close()
	if one.Ending != "" {
		check(producer.BeginTransaction())
	}
	var records []*kgo.Record
	for _, wanted := range one.Records {
		record := &kgo.Record{Topic: scenario.Topic, Partition: wanted.Partition, Key: []byte(wanted.Key),
			Headers: []kgo.RecordHeader{{Key: "codec", Value: []byte(one.Codec)}}}
		if wanted.Value != nil {
			record.Value = []byte(*wanted.Value)
		}
		records = append(records, record)
	}
	check(producer.ProduceSync(background, records...).FirstErr())
	if one.Ending != "" {
		check(producer.EndTransaction(background, one.Ending == "commit"))
	}
}

func (f franz) consume(group string, inTransaction bool) {
	options := f.options(kgo.ConsumerGroup(scenario.Topic+"-"+group), kgo.ConsumeTopics(scenario.Topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.TransactionalID(scenario.Topic))
	session := must(kgo.NewGroupTransactSession(append(options, f.groupOptions...)...))
	defer session.Close()
	if inTransaction {
		check(session.Begin())
	}
	for count := 0; count < scenario.Count; {
		fetches := session.PollFetches(background)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			show(record.Partition, record.Offset, record.Key, record.Value, []byte(record.Headers[0].Key), record.Headers[0].Value)
			count++
		}
	}
	request := kmsg.ConsumerGroupDescribeRequest{Groups: []string{scenario.Topic + "-" + group}}
	if described := must(request.RequestWith(background, session.Client())).Groups[0]; (described.ErrorCode == 0) != (f.groupOptions != nil) {
		panic("the group uses the wrong protocol")
	}
	if inTransaction {
		must(session.End(background, kgo.TryCommit))
	} else {
		check(session.Client().CommitUncommittedOffsets(background))
	}
}
