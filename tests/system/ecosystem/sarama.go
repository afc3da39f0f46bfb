package main

import (
	"context"
	"sync"

	"github.com/IBM/sarama"
)

// Sarama chooses its requests by the version of Kafka that its user names.
type saramaAt struct{ version sarama.KafkaVersion }

func (s saramaAt) config() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = s.version
	config.Net.MaxOpenRequests = 1
	config.Admin.Timeout = config.Net.ReadTimeout
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Consumer.Group.Session.Timeout = config.Net.ReadTimeout
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	return config
}

func (s saramaAt) create() {
	admin := must(sarama.NewClusterAdmin(scenario.Brokers, s.config()))
	defer admin.Close()
	check(admin.CreateTopic(scenario.Topic, &sarama.TopicDetail{NumPartitions: 2, ReplicationFactor: 3}, false))
}

func (s saramaAt) producer(codec string, inTransaction bool) sarama.SyncProducer {
	config := s.config()
	check(config.Producer.Compression.UnmarshalText([]byte(codec)))
	if inTransaction {
		config.Producer.Transaction.ID = scenario.Topic
	}
	producer := must(sarama.NewSyncProducer(scenario.Brokers, config))
	if inTransaction {
		check(producer.BeginTxn())
	}
	return producer
}

func (s saramaAt) produce(one round) {
	producer := s.producer(one.Codec, one.Ending != "")
	defer producer.Close()
	var messages []*sarama.ProducerMessage
	for _, wanted := range one.Records {
		message := &sarama.ProducerMessage{Topic: scenario.Topic, Partition: wanted.Partition, Key: sarama.StringEncoder(wanted.Key),
			Headers: []sarama.RecordHeader{{Key: []byte("codec"), Value: []byte(one.Codec)}}}
		if wanted.Value != nil {
			message.Value = sarama.StringEncoder(*wanted.Value)
		}
		messages = append(messages, message)
	}
	check(producer.SendMessages(messages))
	switch one.Ending {
	case "commit":
		check(producer.CommitTxn())
	case "abort":
		check(producer.AbortTxn())
	}
}

// member handles each partition in a goroutine of its own.
type member struct {
	sync.Mutex
	count int
	done  func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage)
	stop  func()
}

func (*member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		m.Lock()
		show(message.Partition, message.Offset, message.Key, message.Value, message.Headers[0].Key, message.Headers[0].Value)
		m.done(session, message)
		if m.count++; m.count == scenario.Count {
			m.stop()
		}
		m.Unlock()
	}
	return nil
}

func (s saramaAt) consume(group string, inTransaction bool) {
	group = scenario.Topic + "-" + group
	consumer := must(sarama.NewConsumerGroup(scenario.Brokers, group, s.config()))
	defer consumer.Close()
	running, stop := context.WithCancel(background)
	handler := &member{stop: stop, done: func(session sarama.ConsumerGroupSession, message *sarama.ConsumerMessage) {
		session.MarkMessage(message, "")
	}}
	if inTransaction {
		producer := s.producer("none", true)
		defer producer.Close()
		defer func() { check(producer.CommitTxn()) }()
		handler.done = func(_ sarama.ConsumerGroupSession, message *sarama.ConsumerMessage) {
			check(producer.AddMessageToTxn(message, group, nil))
		}
	}
	check(consumer.Consume(running, []string{scenario.Topic}, handler))
}
