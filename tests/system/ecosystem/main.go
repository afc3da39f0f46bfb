// The scenario of ../kafka_ecosystem.py for franz-go and sarama. Any error panics.
package main

import (
	"encoding/json"
	"os"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

type round struct {
	Codec   string
	Ending  string // "commit" or "abort"; empty outside a transaction
	Records []struct {
		Partition int32
		Key       string
		Value     *string
	}
}

var scenario struct {
	Brokers []string
	Topic   string
	Rounds  []round
	Count   int
}

type client interface {
	create()
	produce(round)
	consume(group string, inTransaction bool)
}

var clients = map[string]client{"franz-go": franz{}, "franz-go-consumer": franz{[]kgo.Opt{kgo.ServerSideBalancer(), kgo.ConsumeRegex()}},
	"sarama": saramaAt{sarama.DefaultVersion}, "sarama-latest": saramaAt{sarama.MaxVersion}}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func show(partition int32, offset int64, key, value, name, header []byte) {
	var text any
	if value != nil {
		text = string(value)
	}
	check(json.NewEncoder(os.Stdout).Encode([]any{partition, offset, string(key), text, map[string]string{string(name): string(header)}}))
}

func main() {
	check(json.NewDecoder(os.Stdin).Decode(&scenario))
	chosen := clients[os.Args[1]]
	chosen.create()
	for _, one := range scenario.Rounds {
		chosen.produce(one)
	}
	chosen.consume("plain", false)
	chosen.consume("transactional", true)
}
