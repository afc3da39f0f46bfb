package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"math/rand"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	callers    = 6 // the last two have no sender, and never repeat a command
	keys       = 3
	keyLife    = 5 * time.Second // Porcupine's memory is quadratic in the operations of one key
	patience   = 2 * time.Minute // for an answer from any instance
	unanswered = math.MaxInt64   // the Return of a swap that is in doubt
	lastValue  = "last"
)

// history holds operations whose Input is a request, and whose Output is a value.
type history struct {
	began   time.Time
	sockets []string
	waits   sync.WaitGroup

	lock       sync.Mutex
	operations []porcupine.Operation
	counts     map[string]int
}

func (h *history) now() int64 { return int64(time.Since(h.began)) }

func (h *history) count(what string) {
	h.lock.Lock()
	defer h.lock.Unlock()
	h.counts[what]++
}

func (h *history) add(caller int, asked request, value string, call, returned int64) {
	h.count(asked.Verb)
	h.lock.Lock()
	defer h.lock.Unlock()
	asked.Padding = ""
	h.operations = append(h.operations, porcupine.Operation{ClientId: caller, Input: asked, Output: value, Call: call, Return: returned})
}

func ask(socket string, asked request, limit time.Duration) (answer response) {
	connection, err := net.DialTimeout("unix", socket, limit)
	if err != nil {
		return response{Error: err.Error()}
	}
	defer connection.Close()
	check(connection.SetDeadline(time.Now().Add(limit)))
	if err = json.NewEncoder(connection).Encode(asked); err == nil {
		err = json.NewDecoder(connection).Decode(&answer)
	}
	if err != nil {
		return response{Error: err.Error(), InDoubt: true}
	}
	return answer
}

// caller stays with an instance until that is slow, or by chance.
type caller struct {
	*history
	id       int
	dice     *rand.Rand
	instance int
}

func (c *caller) moveOn() {
	c.instance = (c.instance + 1 + c.dice.Intn(len(c.sockets)-1)) % len(c.sockets)
}

// limit is sometimes so short that two instances submit the same command at once.
func (c *caller) limit() time.Duration {
	return []time.Duration{1, 50, 50, 200, 200, 200}[c.dice.Intn(6)] * time.Millisecond
}

// read continues to wait in the background, because an instance that wakes up is the likeliest to be stale.
func (c *caller) read(asked request) {
	socket, isAnswered := c.sockets[c.instance], make(chan bool, 1)
	c.waits.Add(1)
	go func() {
		defer c.waits.Done()
		call := c.now()
		answer := ask(socket, asked, 5*time.Second)
		if answer.Error == "" {
			c.add(c.id, asked, answer.Value, call, c.now())
		}
		isAnswered <- answer.Error == ""
	}()
	select {
	case ok := <-isAnswered:
		if ok {
			return
		}
	case <-time.After(200 * time.Millisecond):
	}
	c.moveOn()
}

func (c *caller) swapOnce(asked request) {
	call := c.now()
	answer := ask(c.sockets[c.instance], asked, 200*time.Millisecond)
	if answer.Error == "" {
		c.add(c.id, asked, answer.Value, call, c.now())
		return
	}
	if answer.InDoubt { // the judge lets no other failed swap apply
		c.count("doubt")
		c.add(c.id, asked, "", call, unanswered)
	}
	c.moveOn()
}

// insist repeats a request at one instance after the other.
func (c *caller) insist(asked request) string {
	for start := time.Now(); ; time.Sleep(time.Millisecond) {
		answer := ask(c.sockets[c.instance], asked, c.limit()+time.Since(start)/4)
		if answer.Error == "" {
			return answer.Value
		}
		if time.Since(start) > patience {
			log.Fatalf("no instance answers the swap of %s: %s", asked.Value, answer.Error)
		}
		if answer.InDoubt {
			c.count("retry")
		}
		c.moveOn()
	}
}

func (c *caller) swapWithSender(asked request) {
	asked.Sender = fmt.Sprint("caller", c.id)
	call := c.now()
	earlier := c.insist(asked)
	c.add(c.id, asked, earlier, call, c.now())
	if c.dice.Intn(10) == 0 {
		c.moveOn()
		c.count("repetition")
		if again := c.insist(asked); again != earlier {
			log.Fatalf("the swap of %s has returned %q, and its repetition %q", asked.Value, earlier, again)
		}
	}
}

func (c *caller) run(isOver *atomic.Bool) {
	defer c.waits.Done()
	for sequence := uint64(1); !isOver.Load(); sequence++ {
		time.Sleep(time.Duration(c.dice.Intn(5000)) * time.Microsecond)
		if c.dice.Intn(10) == 0 {
			c.moveOn()
		}
		key := fmt.Sprintf("%d.%d", c.now()/int64(keyLife), c.dice.Intn(keys))
		swap := request{Verb: "swap", Key: key, Value: fmt.Sprintf("%d.%d", c.id, sequence), Sequence: sequence, Ticks: true,
			Padding: strings.Repeat(" ", c.dice.Intn(8000))}
		switch choice := c.dice.Intn(10); {
		case choice == 0:
			c.read(request{Verb: "peek", Key: key})
		case choice < 5:
			c.read(request{Verb: "get", Key: key})
		case c.id < callers-2:
			c.swapWithSender(swap)
		default:
			swap.Sequence = 0
			c.swapOnce(swap)
		}
	}
}

// callUntilEndOfInput ends the history with a swap to lastValue, which every instance must then show.
func callUntilEndOfInput(seed string, sockets []string) *history {
	h := &history{began: time.Now(), sockets: sockets, counts: map[string]int{}}
	dice := rand.New(rand.NewSource(must(strconv.ParseInt(seed, 10, 64))))
	var isOver atomic.Bool
	for id := 0; id < callers; id++ {
		h.waits.Add(1)
		go (&caller{h, id, rand.New(rand.NewSource(dice.Int63())), id % len(sockets)}).run(&isOver)
	}
	must(io.Copy(io.Discard, os.Stdin))
	isOver.Store(true)
	h.waits.Wait()
	(&caller{h, callers, dice, 0}).swapWithSender(request{Verb: "swap", Key: lastValue, Value: lastValue, Sequence: 1})
	for _, socket := range sockets {
		if answer := ask(socket, request{Verb: "get", Key: lastValue}, patience); answer.Value != lastValue {
			log.Fatalf("%s answers the last read with %+v", socket, answer)
		}
	}
	return h
}
