package main

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"log"
	"net"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"quorate.invalid/quorate.git/dataplane/client/go"
	"quorate.invalid/quorate.git/dataplane/client/go/example/kv"
)

const tick = 100 * time.Millisecond

var outputLogs = []string{"outputs", "copies"}

// request is what a caller sends to an instance, one for each connection. A swap is also the command.
type request struct {
	Verb       string // "swap", "get", or "peek", which is the planted fault: a get without the sync
	Key, Value string
	Sender     string
	Sequence   uint64
	Ticks      bool   // the swap also starts the timer
	Padding    string // brings the next snapshot closer
}

type response struct {
	Value   string // the key's, before a swap
	Error   string
	InDoubt bool
}

// output is the record that each swap and each tick emits. A tick has no key.
type output struct {
	Number              int // counts the outputs, from 1
	TimeNs              int64
	Key, Value, Earlier string
}

// contents is the replicated state.
type contents struct {
	Values  map[string]string
	Outputs int
	Hash    uint64 // of all outputs
	Ticks   bool
}

type store struct {
	peekLock sync.Mutex // for Values; only a peek needs it, because it bypasses Machine.Read
	contents
}

// note tells linearizable.py what has happened, and when.
func note(words ...any) { fmt.Println(append(words, time.Now().UnixNano())...) }

func (s *store) Apply(step *quorate.Step, command []byte) []byte {
	var swap request
	check(json.Unmarshal(command, &swap))
	s.peekLock.Lock()
	earlier := s.Values[swap.Key]
	s.Values[swap.Key] = swap.Value
	s.peekLock.Unlock()
	if swap.Ticks && !s.Ticks {
		s.Ticks = true
		check(step.SetTimer(step.Time.Add(tick)))
	}
	s.emit(step, output{Key: swap.Key, Value: swap.Value, Earlier: earlier})
	return []byte(earlier)
}

func (s *store) OnTimer(step *quorate.Step) {
	check(step.SetTimer(step.Time.Add(tick)))
	s.emit(step, output{})
}

func (s *store) emit(step *quorate.Step, record output) {
	s.Outputs++
	record.Number, record.TimeNs = s.Outputs, step.Time.UnixNano()
	value, hash := must(json.Marshal(record)), fnv.New64a()
	fmt.Fprint(hash, s.Hash, step.Offset, string(value))
	s.Hash = hash.Sum64()
	for _, name := range outputLogs {
		check(step.Emit(name, quorate.Record{Value: value}))
	}
}

func (s *store) Digest() (uint64, bool) { return s.Hash, true }
func (s *store) OnElected(epoch uint64) { note("elected", epoch) }
func (s *store) OnDeposed()             { note("deposed") }

// ballast makes every fourth snapshot larger than a record of the log.
func (c *contents) ballast() []byte {
	if c.Outputs%4 != 0 {
		return nil
	}
	return bytes.Repeat([]byte(fmt.Sprintf("%016x", c.Hash)), 20000)
}

// Save and Load dawdle, so that faults hit them.
func (s *store) Save(snapshot io.Writer) error {
	encoder := gob.NewEncoder(snapshot)
	if err := encoder.Encode(s.ballast()); err != nil {
		return err
	}
	time.Sleep(10 * time.Millisecond)
	note("saved")
	return encoder.Encode(s.contents)
}

func (s *store) Load(snapshot io.Reader) error {
	s.peekLock.Lock()
	defer s.peekLock.Unlock()
	var ballast []byte
	decoder, kind := gob.NewDecoder(snapshot), map[bool]string{true: "loaded", false: "reloaded"}[s.Outputs == 0]
	s.contents = contents{Values: map[string]string{}}
	time.Sleep(10 * time.Millisecond)
	for _, part := range []any{&ballast, &s.contents} {
		if err := decoder.Decode(part); err != nil {
			note("interrupted")
			return err
		}
	}
	if !bytes.Equal(ballast, s.ballast()) {
		log.Fatal("the snapshot has changed")
	}
	note(kind)
	return nil
}

type instance struct {
	store     *store
	machine   *quorate.Machine
	hasSynced atomic.Bool
}

func (i *instance) handle(asked request) (value string, err error) {
	switch {
	case asked.Verb == "swap":
		result, err := i.machine.Send(ctx, quorate.Command{Data: must(json.Marshal(asked)), Sender: asked.Sender, Sequence: asked.Sequence})
		if err != nil {
			return "", err
		}
		earlier, err := result.Wait(ctx)
		return string(earlier), err
	case asked.Verb == "peek" && i.hasSynced.Load(): // the empty state of a new instance would be too easy to find
		i.store.peekLock.Lock()
		defer i.store.peekLock.Unlock()
		return i.store.Values[asked.Key], nil
	}
	err = i.machine.Read(ctx, func() {
		value = i.store.Values[asked.Key]
		i.hasSynced.Store(true)
	})
	return value, err
}

func (i *instance) answer(connection net.Conn) {
	defer connection.Close()
	var asked request
	if json.NewDecoder(connection).Decode(&asked) != nil {
		return // the caller has given up
	}
	value, err := i.handle(asked)
	answer := response{Value: value}
	if err != nil {
		answer.Error, answer.InDoubt = err.Error(), errors.Is(err, quorate.ErrInDoubt)
	}
	_ = json.NewEncoder(connection).Encode(answer)
}

// serve ends in the orderly way after SIGTERM, and with the status 1 if the instance ends by itself.
func serve(client *quorate.Client, socket string, settings []string) {
	terminated, _ := signal.NotifyContext(ctx, syscall.SIGTERM)
	var options []quorate.Option
	for i := 0; i < len(settings); i += 2 {
		options = append(options, quorate.Set(settings[i], settings[i+1]))
	}
	i := &instance{store: &store{contents: contents{Values: map[string]string{}}}}
	i.machine = must(client.Machine(ctx, "store", i.store, options...))
	keyed := must(client.Machine(ctx, "kv", kv.NewStore("kv"), options...))
	_ = os.Remove(socket) // of a killed instance
	listener := must(net.Listen("unix", socket))
	go func() {
		for {
			go i.answer(must(listener.Accept()))
		}
	}()
	note("ready")
	select {
	case <-i.machine.Done():
		log.Fatal(i.machine.Err())
	case <-keyed.Done():
		log.Fatal(keyed.Err())
	case <-terminated.Done():
		check(client.Close(ctx))
	}
}
