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

static int give_reply(struct quorate_machine *machine, const uint8_t *data, size_t size_bytes,
		      bool is_refusal)
{
	return (is_refusal ? quorate_machine_refuse : quorate_machine_reply)(machine, data, size_bytes);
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
	"strings"
	"time"
	"unsafe"
)

const (
	leaveLimit    = 2 * time.Second // then a successor publishes the rest
	resultsAtOnce = 256             // under the client's lock
)

// StateMachine is the application's state. One goroutine calls its methods, and never during a Read.
// A method must not wait for its own instance, as Submit, Read and Close do. After a panic in Apply, a
// Load undoes the command, and the machine skips it if all instances have panicked. In Save and Load, a
// panic counts as an error.
//
// The state may also have any of these methods. One of these names with another signature is refused.
//
//	OnQuery(request []byte) ([]byte, error) // answers a Caller, and changes nothing; an error refuses
//	OnSwitch(step *Step)      // migrates the state to step.Version
//	FrozenCopy() Saver        // a copy that another goroutine saves, while commands apply
//	OnTimer(step *Step)       // the time of Step.SetTimer has come
//	Digest() (uint64, bool)   // a hash of the state, after each step and Load; false: none this time
//	OnElected(epoch uint64)   // this instance now runs the timer and publishes the emitted records
//	OnDeposed()               // it no longer does; not called when the instance ends
//	OnWarning(err error)      // something fails, and the library keeps trying; the default is log.Print
//
// An instance whose digest differs from the majority's ends with ErrCorrupt. One that differs from the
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

// Saver is the part of a StateMachine that a frozen copy needs.
type Saver interface {
	Save(snapshot io.Writer) error
}

type (
	withQuery    interface{ OnQuery([]byte) ([]byte, error) }
	withSwitch   interface{ OnSwitch(*Step) }
	withCopy     interface{ FrozenCopy() Saver }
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
		{has(all.MethodByName("OnQuery")), reflect.TypeFor[withQuery](), "OnQuery([]byte) ([]byte, error)"},
		{has(all.MethodByName("OnSwitch")), reflect.TypeFor[withSwitch](), "OnSwitch(*quorate.Step)"},
		{has(all.MethodByName("FrozenCopy")), reflect.TypeFor[withCopy](), "FrozenCopy() quorate.Saver"},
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

// Step is one call of Apply, OnTimer or OnSwitch, and is valid until that returns. It is the same in all
// instances, and so are the errors of its methods.
type Step struct {
	Offset  uint64    // in the log's partition of commands
	Time    time.Time // the cluster's, in UTC; it never falls
	Version uint32    // of the code
	machine *Machine
	refusal *Error
}

// Refuse ends the command with ErrRefused and this reason. Apply must have left the state unchanged, and
// returns what Refuse does. The command's emitted records and its change of the timer are dropped.
func (s *Step) Refuse(reason string) []byte {
	s.refusal = &Error{Err: ErrRefused, Reason: reason}
	return nil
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
			err = fmt.Errorf("quorate: a method of the state has panicked: %v\n%s", cause, debug.Stack())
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
		case C.QUORATE_EVENT_APPLY, C.QUORATE_EVENT_TIMER, C.QUORATE_EVENT_SWITCH:
			m.hasChangedState = true
			err = m.apply(&next)
		case C.QUORATE_EVENT_QUERY:
			err = m.answerQuery(next.data)
		case C.QUORATE_EVENT_SAVE:
			err = m.beginSave(running)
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

// nextEvent also resolves the results that need no method of the state, some at a time.
func (m *Machine) nextEvent(running context.Context) (next event, err error) {
	err = m.call(running, func() C.int {
		for range resultsAtOnce {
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
			case C.QUORATE_EVENT_DUPLICATE, C.QUORATE_EVENT_FAILED, C.QUORATE_EVENT_RESULT:
				resolve(m.commands, raw.ticket, next.data, next.err)
			case C.QUORATE_EVENT_SYNCED, C.QUORATE_EVENT_ANSWER:
				resolve(m.syncs, raw.ticket, next.data, next.err)
			default:
				return C.QUORATE_OK
			}
		}
		return C.QUORATE_OK
	})
	return next, err
}

func (m *Machine) takeStep(step *Step, next *event) (reply []byte) {
	if next.raw.kind == C.QUORATE_EVENT_APPLY {
		return m.state.Apply(step, next.data)
	}
	if state, has := m.state.(withTimer); has && next.raw.kind == C.QUORATE_EVENT_TIMER {
		state.OnTimer(step)
	}
	if state, has := m.state.(withSwitch); has && next.raw.kind == C.QUORATE_EVENT_SWITCH {
		state.OnSwitch(step)
	}
	if step.refusal != nil {
		panic("only Apply can refuse")
	}
	return nil
}

func (m *Machine) apply(next *event) error {
	step := &Step{Offset: uint64(next.raw.offset), Time: timeOf(next.raw.time_ns).UTC(), Version: uint32(next.raw.version), machine: m}
	var reply []byte
	var digest uint64
	var hasDigest bool
	if failure := catch(func() error { reply = m.takeStep(step, next); digest, hasDigest = m.digest(); return nil }); failure != nil {
		m.undoings.Add(1)
		err := fmt.Errorf("quorate: at offset %d, a method of the state has panicked: %v\n%s", step.Offset, failure.cause, failure.stack)
		if m.fail(failure, false) != nil {
			return err
		}
		m.warn(err)
		return nil
	}
	if !bool(next.raw.wants_reply) && !hasDigest && step.refusal == nil {
		m.client.lock.Lock()
		defer m.client.lock.Unlock()
		resolve(m.commands, next.raw.ticket, reply, nil)
		return nil
	}
	return m.call(context.Background(), func() C.int {
		if step.refusal != nil {
			m.reply([]byte(step.refusal.Reason), true)
			resolve(m.commands, next.raw.ticket, nil, step.refusal)
		} else {
			m.reply(reply, false)
			resolve(m.commands, next.raw.ticket, reply, nil)
		}
		if hasDigest {
			return C.quorate_machine_digest(m.handle, C.uint64_t(digest))
		}
		return C.QUORATE_OK
	})
}

// reply runs under the client's lock. If the data is too large, the library sends the caller an error instead.
func (m *Machine) reply(data []byte, isRefusal bool) {
	C.give_reply(m.handle, address(data), C.size_t(len(data)), C.bool(isRefusal))
}

func (m *Machine) answerQuery(request []byte) error {
	state, has := m.state.(withQuery)
	if !has {
		return nil
	}
	var reply []byte
	var refusal error
	if failure := catch(func() error { reply, refusal = state.OnQuery(request); return nil }); failure != nil {
		return m.fail(failure, false)
	}
	if refusal != nil {
		reply = []byte(refusal.Error())
	}
	return m.call(context.Background(), func() C.int { m.reply(reply, refusal != nil); return C.QUORATE_OK })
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
		m.warn(next.err)
	}
}

func (m *Machine) warn(err error) {
	if state, has := m.state.(withWarnings); has {
		state.OnWarning(err)
	} else {
		log.Print(err)
	}
}

// failure is the error of a method of the state, or its panic.
type failure struct {
	cause any
	stack []byte // of a panic
}

func (f *failure) Error() string {
	if f.stack != nil {
		return fmt.Sprintf("panic: %v", f.cause)
	}
	return fmt.Sprint(f.cause)
}

func (f *failure) Unwrap() error {
	err, _ := f.cause.(error)
	return err
}

func catch(method func() error) (failed *failure) {
	defer func() {
		if cause := recover(); cause != nil {
			failed = &failure{cause, debug.Stack()}
		}
	}()
	if err := method(); err != nil {
		return &failure{cause: err}
	}
	return nil
}

// fail returns an error if the instance ends.
func (m *Machine) fail(cause *failure, isOfSnapshot bool) error {
	text := C.CString(cause.Error())
	defer C.free(unsafe.Pointer(text))
	return m.call(context.Background(), func() C.int {
		if isOfSnapshot {
			return C.quorate_machine_fail_snapshot(m.handle, text)
		}
		return C.quorate_machine_fail(m.handle, text)
	})
}

func (m *Machine) beginSave(running context.Context) error {
	state, has := m.state.(withCopy)
	if !has {
		return m.save(running, m.state)
	}
	var frozen Saver
	if failure := catch(func() error { frozen = state.FrozenCopy(); return nil }); failure != nil {
		return m.fail(failure, true)
	}
	go m.save(running, frozen) // It fails only if the instance has ended.
	return nil
}

func (m *Machine) save(running context.Context, state Saver) error {
	stream := &snapshot{machine: m, running: running}
	buffered := bufio.NewWriterSize(stream, 64<<10)
	if err := catch(func() error { return state.Save(buffered) }); err != nil && stream.err == nil {
		return m.fail(err, true)
	}
	isComplete := buffered.Flush() == nil
	return m.call(context.Background(), func() C.int { C.quorate_machine_end_save(m.handle, C.bool(isComplete)); return C.QUORATE_OK })
}

// load leaves the state incomplete if the snapshot cannot be read. Another LOAD or an error follows.
func (m *Machine) load(running context.Context) (isIncomplete bool, err error) {
	stream := &snapshot{machine: m, running: running}
	if err := catch(func() error { return m.state.Load(stream) }); err != nil && stream.err == nil {
		if m.fail(err, true) == nil {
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

// typeName has no package, star or type arguments.
func typeName(state StateMachine) string {
	kind := reflect.TypeOf(state)
	if kind.Kind() == reflect.Pointer {
		kind = kind.Elem()
	}
	name, _, _ := strings.Cut(kind.Name(), "[")
	return name
}
