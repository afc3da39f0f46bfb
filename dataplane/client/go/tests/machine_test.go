// What the shared scenarios of tests/system/languages.py cannot ask of a state machine.
package quorate_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

// journal appends each command to its text. A test may replace its methods.
type journal struct {
	text   []byte
	before func(step *quorate.Step, command string)
	save   func(io.Writer) error
	load   func(io.Reader) error
	epochs chan uint64
	warned atomic.Value // the latest warning
}

func (j *journal) Apply(step *quorate.Step, command []byte) []byte {
	if j.before != nil {
		j.before(step, string(command))
	}
	j.text = append(j.text, command...)
	return command
}

func (j *journal) Save(snapshot io.Writer) error {
	if j.save != nil {
		return j.save(snapshot)
	}
	return second(snapshot.Write(j.text))
}

func (j *journal) Load(snapshot io.Reader) (err error) {
	if j.load != nil {
		return j.load(snapshot)
	}
	j.text, err = io.ReadAll(snapshot)
	return err
}

func (j *journal) OnElected(epoch uint64) {
	if j.epochs != nil {
		j.epochs <- epoch
	}
}

func (j *journal) OnWarning(err error) { j.warned.Store(err.Error()) }

func (j *journal) hasWarned(words string) bool {
	text, _ := j.warned.Load().(string)
	return strings.Contains(text, words)
}

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(5 * time.Millisecond) {
		equal(t, time.Now().Before(deadline), true)
	}
}

func TestAMachineServesManyGoroutines(t *testing.T) {
	state := &journal{}
	<-must(connect(t).Machine(ctx, "emitted", state)).Done() // too few partitions, so the state stays new
	machine := must(connect(t).Machine(ctx, "crowded", state, quorate.Set("snapshot_bytes", 4096)))
	var group sync.WaitGroup
	for _, letter := range strings.Split("abcdefgh", "") {
		group.Add(1)
		go func(letter string) {
			defer group.Done()
			for n, count := 1, 0; n <= 50; n++ {
				reply := must(machine.Submit(ctx, []byte(letter)))
				err := machine.Read(ctx, func() { count = strings.Count(string(state.text), letter) })
				if err != nil || string(reply) != letter || count != n {
					t.Errorf("command %d of %s got %q, and then read %d: %v", n, letter, reply, count, err)
				}
			}
		}(letter)
	}
	group.Wait()
	equal(t, len(must(machine.Submit(ctx, nil))), 0)
	equal(t, machine.Close(ctx), nil)
	is(t, second(connect(t).Machine(ctx, "crowded", state)), quorate.ErrConfig)
}

func TestASlowApplyKeepsTheLeaseAndCloseWaitsForIt(t *testing.T) {
	client, entered, release := connect(t), make(chan bool), make(chan bool)
	state := &journal{epochs: make(chan uint64, 9), before: func(step *quorate.Step, _ string) {
		step.Emit("emitted", text("first"))
		entered <- true
		<-release
		step.EmitTo("emitted", 0, text("second"))
	}}
	machine := must(client.Machine(ctx, "slow", state, quorate.Lease(time.Minute)))
	epoch := <-state.epochs
	result := must(machine.Send(ctx, quorate.Command{Data: []byte("a")}))
	<-entered
	left := must(machine.Status()).Left
	eventually(t, func() bool { // until a renewal
		earlier := left
		left = must(machine.Status()).Left
		return left > earlier
	})
	equal(t, must(machine.Status()).Epoch, epoch)
	is(t, second(result.Wait(brief(t))), quorate.ErrInDoubt)
	is(t, machine.Read(brief(t), func() { t.Error("a read during Apply") }), context.DeadlineExceeded)
	is(t, machine.Close(brief(t)), context.DeadlineExceeded)
	close(release)
	equal(t, machine.Close(ctx), nil)
	equal(t, string(must(result.Wait(ctx))), "a")
	equal(t, values(client, "emitted"), []string{"first", "second"})
	equal(t, machine.IsElected(), false)
	is(t, second(machine.Submit(ctx, nil)), quorate.ErrClosed)
}

func TestAPanicIsUndoneAndOtherFailuresEndTheInstance(t *testing.T) {
	client, broken := connect(t), errors.New("broken")
	sound := must(client.Machine(ctx, "failing", &journal{}))
	must(sound.Submit(ctx, []byte("saved")))
	equal(t, sound.RequestSnapshot(), nil)
	eventually(t, func() bool { return must(sound.Status()).Snapshot != 0 })
	equal(t, sound.Close(ctx), nil)
	failOn := func(wanted string, fail func()) *journal {
		return &journal{before: func(step *quorate.Step, command string) {
			if command == wanted {
				step.Emit("unpublished", text("half"))
				fail()
			}
		}}
	}
	undone := failOn("panic", func() { panic(broken) })
	survivor := must(client.Machine(ctx, "failing", undone))
	is(t, second(survivor.Submit(ctx, []byte("panic"))), quorate.ErrAborted, "(panic: broken)")
	equal(t, survivor.Read(ctx, func() { equal(t, string(undone.text), "saved") }), nil)
	equal(t, survivor.Close(ctx), nil)
	for _, failing := range []struct {
		words string
		state *journal
	}{
		{"cannot be loaded: broken", &journal{load: func(io.Reader) error { return broken }}},
		{"ended its goroutine", failOn("ended its goroutine", runtime.Goexit)},
	} {
		machine := must(client.Machine(ctx, "failing", failing.state, quorate.Lease(200*time.Millisecond)))
		eventually(t, func() bool { return machine.IsElected() || machine.Err() != nil })
		if _, err := machine.Submit(ctx, []byte(failing.words)); failing.state.before != nil {
			is(t, err, quorate.ErrInDoubt, failing.words)
		}
		<-machine.Done()
		is(t, machine.Read(ctx, func() { t.Error("a read after the end") }), machine.Err(), failing.words)
		err := second(machine.Submit(ctx, nil))
		equal(t, err == machine.Err() && !errors.Is(err, quorate.ErrInDoubt), true)
	}
	equal(t, len(values(client, "unpublished")), 0)
}

func TestAFailedSaveOrLoadEndsNothing(t *testing.T) {
	client, saves, loads := connect(t), 0, 0
	state := &journal{before: func(step *quorate.Step, _ string) { equal(t, step.Time.Location(), time.UTC) }}
	state.save = func(snapshot io.Writer) error {
		if saves++; saves == 2 { // after the initial state
			panic("broken")
		}
		return second(snapshot.Write(state.text))
	}
	saver := must(client.Machine(ctx, "careless", state, quorate.Lease(100*time.Millisecond)))
	for _, command := range []string{"a", "b"} {
		must(saver.Submit(ctx, []byte(command)))
		earlier := must(saver.Status()).Snapshot
		eventually(t, func() bool { return must(saver.Status()).Snapshot > earlier || saver.RequestSnapshot() != nil })
	}
	equal(t, state.hasWarned("panic: broken"), true)
	late := &journal{}
	late.load = func(snapshot io.Reader) (err error) {
		late.text, err = io.ReadAll(snapshot)
		if loads++; loads == 1 {
			return errors.New("unknown format")
		}
		return err
	}
	equal(t, must(client.Machine(ctx, "careless", late)).Read(ctx, func() { equal(t, string(late.text), "ab") }), nil)
	equal(t, late.hasWarned("unknown format"), true)
}

// versioned refuses the command "no", and notes the version of each other one.
type versioned struct{ journal }

func (v *versioned) Apply(step *quorate.Step, command []byte) []byte {
	if string(command) == "no" {
		step.Emit("unpublished", text("refused"))
		return step.Refuse("never")
	}
	return v.journal.Apply(step, fmt.Append(command, step.Version))
}

func (v *versioned) OnQuery(request []byte) ([]byte, error) {
	if len(request) == 0 {
		return nil, errors.New("empty")
	}
	return v.text[:request[0]], nil
}

func (v *versioned) FrozenCopy() quorate.Saver { return &journal{text: slices.Clone(v.text)} }

func TestACallerGetsResultsRefusalsAndAnswers(t *testing.T) {
	machine := must(connect(t).Machine(ctx, "called", &versioned{}, quorate.Versions(1, 2)))
	caller := must(connect(t).Caller(ctx, "called"))
	equal(t, string(must(caller.Submit(ctx, []byte("v")))), "v2")
	is(t, second(caller.Submit(ctx, []byte("no"))), quorate.ErrRefused, "never")
	is(t, second(machine.Submit(ctx, []byte("no"))), quorate.ErrRefused, "never")
	equal(t, string(must(caller.Query(ctx, []byte{2}))), "v2")
	is(t, second(caller.Query(ctx, nil)), quorate.ErrRefused, "empty")
	is(t, second(caller.Query(ctx, []byte{200})), quorate.ErrAborted, "out of range")
	eventually(t, func() bool { return must(machine.Status()).Snapshot != 0 || machine.RequestSnapshot() != nil })
	late := &versioned{}
	equal(t, must(connect(t).Machine(ctx, "called", late, quorate.Versions(2, 2))).Read(ctx, func() { equal(t, string(late.text), "v2") }), nil)
	equal(t, caller.Close(ctx), nil)
	is(t, second(caller.Query(ctx, nil)), quorate.ErrClosed)
}

type misdeclared struct{ journal }

func (*misdeclared) Digest() uint64 { return 0 }

func TestAMethodThatWouldNeverRunIsRefused(t *testing.T) {
	is(t, second(connect(t).Machine(ctx, "careless", &misdeclared{})), quorate.ErrConfig, "Digest() (uint64, bool)")
}

func TestALoadBeginsAgainIfItsSnapshotIsTrimmed(t *testing.T) {
	client, large := connect(t), []byte(strings.Repeat("0123456789abcde", 1<<19)) // more than the library buffers
	saver := must(client.Machine(ctx, "large", &journal{save: func(snapshot io.Writer) error { return second(snapshot.Write(large)) }}))
	save := func() {
		earlier := must(saver.Status()).Snapshot
		must(saver.Submit(ctx, nil))
		equal(t, saver.RequestSnapshot(), nil)
		eventually(t, func() bool { return must(saver.Status()).Snapshot > earlier })
	}
	save()
	entered, release, results := make(chan bool, 9), make(chan bool), make(chan error, 9)
	state := &journal{}
	state.load = func(snapshot io.Reader) (err error) {
		entered <- true
		<-release
		state.text, err = io.ReadAll(snapshot)
		results <- err
		return err
	}
	loader := must(client.Machine(ctx, "large", state))
	<-entered
	save()
	save()
	eventually(t, func() bool { return ends(client, "large")[2].Start != 0 })
	release <- true
	is(t, <-results, quorate.ErrAborted)
	is(t, loader.Read(brief(t), func() { t.Error("a read of half a state") }), context.DeadlineExceeded)
	close(release)
	equal(t, loader.Read(ctx, func() { equal(t, string(state.text) == string(large), true) }), nil)
	equal(t, client.Close(ctx), nil)
	is(t, saver.Err(), quorate.ErrClosed)
}
