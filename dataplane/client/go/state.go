package quorate

/*
#include <quorate_machines.h>
#include <stdlib.h>

// With a typed pointer, cgo accepts bytes that lie beside a Go pointer.
static int save_bytes(struct quorate_machine *machine, const uint8_t *data, size_t size_bytes,
		      size_t *ret_taken)
{
	return quorate_machine_save(machine, data, size_bytes, 0, ret_taken);
}

// An output argument would be allocated, and searched for Go pointers, in each call.
struct taken_event {
	const struct quorate_event *event;
	int code;
};

static struct taken_event next_event(struct quorate_machine *machine)
{
	struct taken_event taken = {0};

	taken.code = quorate_machine_next(machine, 0, &taken.event);
	return taken;
}

static int keep_reply(struct quorate_machine *machine, const uint8_t *data, size_t size_bytes)
{
	return quorate_machine_reply(machine, data, size_bytes);
}
*/
import "C"

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"reflect"
	"runtime/debug"
	"time"
	"unsafe"
)

const leaveLimit = 2 * time.Second // then a successor publishes the rest

// StateMachine is the application's state. One goroutine calls its methods, and never during a Read.
// A method must not wait for its own instance, as Submit, Read and Close do. A panic ends the instance,
// except in Save and Load, where it counts as an error.
//
// The state may also have any of these methods. One of these names with another signature is refused.
//
//	OnTimer(step *Step)       // the time of Step.SetTimer has come
//	Digest() (uint64, bool)   // a hash of the state, after each Apply, OnTimer and Load; false: none this time
//	OnElected(epoch uint64)   // this instance now runs the timer and publishes the emitted records
//	OnDeposed()               // it no longer does; not called when the instance ends
//	OnWarning(err error)      // something fails, and the library keeps trying; the default is log.Print
//
// An instance whose digest differs from the elected one's ends with ErrCorrupt. One that differs from the
// snapshot's counts as an error of Load.
// If the machine uses digests, an instance is elected only once it has given one.
type StateMachine interface {
	// Apply may depend only on the state, the command and the step. In particular, it must not depend
	// on the order of a map. It may keep the command, and must not change the result later.
	Apply(step *Step, command []byte) (result []byte)
	// Save writes the whole state. After an error, the instance warns and continues.
	Save(snapshot io.Writer) error
	// Load replaces the whole state. After an error it gets the previous snapshot, or the instance ends.
	Load(snapshot io.Reader) error
}

type (
	withTimer    interface{ OnTimer(*Step) }
	withDigest   interface{ Digest() (uint64, bool) }
	withElected  interface{ OnElected(uint64) }
	withDeposed  interface{ OnDeposed() }
	withWarnings interface{ OnWarning(error) }
)

// checkMethods refuses an optional method that would never be called. Constant names let the linker
// still drop unused methods.
func checkMethods(state StateMachine) error {
	if state == nil {
		return invalid("the state is nil")
	}
	own := reflect.TypeOf(state)
	all := own
	if own.Kind() != reflect.Pointer {
		all = reflect.PointerTo(own)
	}
	has := func(_ reflect.Method, exists bool) bool { return exists }
	for _, method := range []struct {
		exists    bool
		wanted    reflect.Type
		signature string
	}{
		{has(all.MethodByName("OnTimer")), reflect.TypeFor[withTimer](), "OnTimer(*quorate.Step)"},
		{has(all.MethodByName("Digest")), reflect.TypeFor[withDigest](), "Digest() (uint64, bool)"},
		{has(all.MethodByName("OnElected")), reflect.TypeFor[withElected](), "OnElected(uint64)"},
		{has(all.MethodByName("OnDeposed")), reflect.TypeFor[withDeposed](), "OnDeposed()"},
		{has(all.MethodByName("OnWarning")), reflect.TypeFor[withWarnings](), "OnWarning(error)"},
	} {
		if method.exists && !own.Implements(method.wanted) {
			return invalid("the state of type %v needs exactly %s: change or rename that method, or pass a pointer",
				own, method.signature)
		}
	}
	return nil
}

// Step is one call of Apply or OnTimer, and is valid until that returns. It is the same in all
// instances, and so are the errors of its methods.
type Step struct {
	Offset  uint64    // in the log's partition of commands
	Time    time.Time // the cluster's, in UTC; it never falls
	machine *Machine
}

// Emit appends a record to another log, exactly once. Its partition is that of its key.
func (s *Step) Emit(log string, record Record) error {
	return s.emit(log, &record, C.struct_quorate_record{})
}

// EmitTo is Emit with a partition of the caller's choice.
func (s *Step) EmitTo(log string, partition uint32, record Record) error {
	return s.emit(log, &record, C.struct_quorate_record{flags: C.QUORATE_RECORD_PARTITION, partition: C.uint32_t(partition)})
}

func (s *Step) emit(log string, record *Record, raw C.struct_quorate_record) error {
	err := copyRecord(&raw, record)
	defer freeRecords([]C.struct_quorate_record{raw})
	if err != nil {
		return err
	}
	return withTexts(log, nil, func(texts []*C.char) error {
		return s.machine.call(context.Background(), func() C.int { return C.quorate_machine_emit(s.machine.handle, texts[0], &raw) })
	})
}

// SetTimer sets the machine's one timer, which is part of its snapshots. The zero time unsets it.
func (s *Step) SetTimer(when time.Time) error {
	ns, err := nanoseconds(when)
	if err != nil {
		return err
	}
	return s.machine.call(context.Background(), func() C.int { return C.quorate_machine_set_timer(s.machine.handle, C.uint64_t(ns)) })
}

// event is a copy of the library's event.
type event struct {
	raw  C.struct_quorate_event
	data []byte
	err  error
}

// run is the instance's goroutine. Only it may leave, because that must not interrupt an event. After a
// failure it does not leave, so that the records of an unfinished Apply are never published.
func (m *Machine) run(running context.Context) {
	err := errors.New("quorate: a method of the state has ended its goroutine")
	defer func() {
		if cause := recover(); cause != nil {
			place := ""
			if m.step != nil {
				place = fmt.Sprintf("at offset %d, ", m.step.Offset)
			}
			err = fmt.Errorf("quorate: %sa method of the state has panicked: %v\n%s", place, cause, debug.Stack())
		}
		if !m.hasChangedState {
			claimed.Delete(m.stateID)
		}
		m.stop()
		m.end(err)
	}()
	if err = m.takeEvents(running); running.Err() != nil && err == running.Err() {
		ctx, cancel := context.WithTimeout(context.Background(), leaveLimit)
		defer cancel()
		_ = m.call(ctx, m.leave)
		err = ErrClosed
	}
}

// leave also finishes the last event, because only then are its emitted records published.
func (m *Machine) leave() C.int {
	code := C.quorate_machine_leave(m.handle, 0)
	C.next_event(m.handle)
	return code
}

// takeEvents holds the state's lock while a method runs, and for good if the state is left incomplete.
func (m *Machine) takeEvents(running context.Context) error {
	for isIncomplete := false; ; {
		next, err := m.nextEvent(running)
		if err != nil {
			return err
		}
		if !isIncomplete {
			m.stateLock <- struct{}{}
		}
		switch next.raw.kind {
		case C.QUORATE_EVENT_APPLY, C.QUORATE_EVENT_TIMER:
			m.hasChangedState = true
			err = m.apply(&next)
		case C.QUORATE_EVENT_SAVE:
			err = m.save(running)
		case C.QUORATE_EVENT_LOAD:
			m.hasChangedState = true
			isIncomplete, err = m.load(running)
		default:
			m.notify(&next)
		}
		if err != nil {
			return err
		}
		if !isIncomplete {
			m.unlockState()
		}
	}
}

func (m *Machine) unlockState() { <-m.stateLock }

// nextEvent also resolves the results that need no method of the state.
func (m *Machine) nextEvent(running context.Context) (next event, err error) {
	err = m.call(running, func() C.int {
		taken := C.next_event(m.handle)
		if taken.code != C.QUORATE_OK {
			return taken.code
		}
		raw := taken.event
		next = event{raw: *raw, data: C.GoBytes(raw.data, C.int(raw.size_bytes))}
		next.raw.data = nil // keep no pointer that C frees
		if raw.error != C.QUORATE_OK {
			next.err = &Error{Err: Code(raw.error), Reason: string(next.data), inDoubt: raw.kind == C.QUORATE_EVENT_FAILED}
			next.data = nil
		}
		switch raw.kind {
		case C.QUORATE_EVENT_DUPLICATE, C.QUORATE_EVENT_FAILED:
			resolve(m.commands, raw.ticket, next.data, next.err)
		case C.QUORATE_EVENT_SYNCED:
			resolve(m.syncs, raw.ticket, nil, next.err)
		}
		return C.QUORATE_OK
	})
	return next, err
}

func (m *Machine) apply(next *event) error {
	step := &Step{uint64(next.raw.offset), timeOf(next.raw.time_ns).UTC(), m}
	m.step = step
	var reply []byte
	if next.raw.kind == C.QUORATE_EVENT_APPLY {
		reply = m.state.Apply(step, next.data)
	} else if state, has := m.state.(withTimer); has {
		state.OnTimer(step)
	}
	digest, hasDigest := m.digest()
	m.step = nil
	if !bool(next.raw.wants_reply) && !hasDigest {
		m.client.lock.Lock()
		defer m.client.lock.Unlock()
		resolve(m.commands, next.raw.ticket, reply, nil)
		return nil
	}
	return m.call(context.Background(), func() C.int {
		if next.raw.wants_reply {
			C.keep_reply(m.handle, address(reply), C.size_t(len(reply))) // if it is too large, a repetition gets ErrStale
		}
		resolve(m.commands, next.raw.ticket, reply, nil)
		if hasDigest {
			return C.quorate_machine_digest(m.handle, C.uint64_t(digest))
		}
		return C.QUORATE_OK
	})
}

func (m *Machine) digest() (uint64, bool) {
	if state, has := m.state.(withDigest); has {
		return state.Digest()
	}
	return 0, false
}

func (m *Machine) notify(next *event) {
	switch next.raw.kind {
	case C.QUORATE_EVENT_ELECTED:
		if state, has := m.state.(withElected); has {
			state.OnElected(uint64(next.raw.epoch))
		}
	case C.QUORATE_EVENT_DEPOSED:
		if state, has := m.state.(withDeposed); has {
			state.OnDeposed()
		}
	case C.QUORATE_EVENT_WARNING:
		if state, has := m.state.(withWarnings); has {
			state.OnWarning(next.err)
		} else {
			log.Print(next.err)
		}
	}
}

// catch turns a panic into an error.
func catch(transfer func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	return transfer()
}

// failSnapshot returns an error if the instance ends.
func (m *Machine) failSnapshot(cause error) error {
	text := C.CString(cause.Error())
	defer C.free(unsafe.Pointer(text))
	return m.call(context.Background(), func() C.int { return C.quorate_machine_fail_snapshot(m.handle, text) })
}

func (m *Machine) save(running context.Context) error {
	stream := &snapshot{machine: m, running: running}
	buffered := bufio.NewWriterSize(stream, 64<<10)
	if err := catch(func() error { return m.state.Save(buffered) }); err != nil && stream.err == nil {
		return m.failSnapshot(err)
	}
	isComplete := buffered.Flush() == nil
	return m.call(context.Background(), func() C.int { C.quorate_machine_end_save(m.handle, C.bool(isComplete)); return C.QUORATE_OK })
}

// load leaves the state incomplete if the snapshot cannot be read. Another LOAD or an error follows.
func (m *Machine) load(running context.Context) (isIncomplete bool, err error) {
	stream := &snapshot{machine: m, running: running}
	if err := catch(func() error { return m.state.Load(stream) }); err != nil && stream.err == nil {
		if m.failSnapshot(err) == nil {
			return true, nil
		}
		return true, fmt.Errorf("quorate: the state cannot be loaded: %w", err)
	}
	if errors.Is(stream.err, ErrAborted) {
		return true, nil
	}
	if stream.err != nil {
		return true, stream.err
	}
	if digest, hasDigest := m.digest(); hasDigest {
		err = m.call(context.Background(), func() C.int { return C.quorate_machine_digest(m.handle, C.uint64_t(digest)) })
	}
	if errors.Is(err, ErrAborted) {
		return true, nil
	}
	return err != nil, err
}

// snapshot is the writer of one Save, or the reader of one Load.
type snapshot struct {
	machine *Machine
	running context.Context
	unread  []byte
	err     error // the first one, except io.EOF
}

func (s *snapshot) Write(data []byte) (count int, _ error) {
	s.err = s.machine.call(s.running, func() C.int {
		var taken C.size_t
		code := C.save_bytes(s.machine.handle, address(data[count:]), C.size_t(len(data)-count), &taken)
		count += int(taken)
		return code
	})
	return count, s.err // bufio writes nothing after an error
}

func (s *snapshot) Read(buffer []byte) (int, error) {
	if len(s.unread) == 0 && s.err == nil {
		s.err = s.machine.call(s.running, func() C.int {
			var data unsafe.Pointer
			var size C.size_t
			code := C.quorate_machine_load(s.machine.handle, 0, &data, &size)
			s.unread = C.GoBytes(data, C.int(size))
			return code
		})
	}
	if s.err != nil {
		return 0, s.err
	}
	if len(s.unread) == 0 {
		return 0, io.EOF
	}
	count := copy(buffer, s.unread)
	s.unread = s.unread[count:]
	return count, nil
}
