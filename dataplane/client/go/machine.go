package quorate

/*
#cgo noescape submit_command
#cgo nocallback submit_command
#include <quorate_machines.h>

// Go may not store its pointers in a struct that it passes to C, so they arrive as arguments.
static int submit_command(struct quorate_machine *machine, struct quorate_command command,
			  const uint8_t *data, const uint8_t *sender, uint64_t *ret_ticket)
{
	command.data = data;
	command.sender = (const char *)sender;
	return quorate_machine_submit(machine, &command, 0, ret_ticket);
}
*/
import "C"

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Machine is one instance of a replicated state machine. It has a goroutine until it ends.
type Machine struct {
	client    *Client
	log       string
	state     StateMachine
	stateLock chan struct{} // full while somebody uses the state; unlike a mutex, a select can wait for it
	stop      context.CancelFunc
	done      chan struct{}
	undoings  atomic.Uint64 // counts the failed steps, after each of which the state goes back

	// Only the instance's goroutine uses these.
	stateID         stateID
	hasChangedState bool

	// The client's lock protects the rest.
	handle   *C.struct_quorate_machine
	commands map[C.uint64_t]*Result // by ticket
	syncs    map[C.uint64_t]*Result // by ticket; a caller's queries
	closed   bool
	err      error // why the instance has ended
}

// Command is a command that its caller may send again, at any instance. It applies only if its
// Sequence is above all earlier ones of its Sender, so wait for each result before the next command.
// A repetition gets the first result, or ErrStale if the machine has forgotten that.
// Other Data with the same Sequence gets ErrConflict.
type Command struct {
	Data     []byte
	Sender   string // empty: none, so the command always applies
	Sequence uint64
}

// Result is the future result of one command.
type Result struct {
	future
	reply []byte
}

// Done is closed when the command has its result.
func (r *Result) Done() <-chan struct{} { return r.channel() }

// Wait returns what Apply has returned. If the error matches ErrInDoubt, the command may still apply.
// With ErrRefused, or with ErrAborted after a panic in all instances, it has no effect.
// The end of the context does not withdraw the command.
func (r *Result) Wait(ctx context.Context) ([]byte, error) {
	if err := r.await(ctx, "the command has no result yet, and may still apply"); err != nil {
		return nil, err
	}
	return r.reply, r.err
}

// MachineStatus describes an instance. Its offsets are those of the log's partition of commands.
type MachineStatus struct {
	Applied          uint64        // the offset of the next command to apply
	End              uint64        // as last heard
	Snapshot         uint64        // Applied of the latest complete snapshot, as last heard; 0: none
	Epoch            uint64        // of this instance's lease; 0: it is not elected
	Left             time.Duration // of that lease
	UnpublishedBytes uint64        // of emitted records
}

// Machine starts an instance on a log with three partitions. The state must be the initial one: a state
// that another instance uses or has changed gets ErrConfig. The options are Lease, Program, Versions, and the
// settings of quorate_machine_open. Machine does not wait, so a later call reports a log that does not exist.
func (c *Client) Machine(ctx context.Context, log string, state StateMachine, options ...Option) (*Machine, error) {
	if err := checkMethods(state); err != nil {
		return nil, err
	}
	id, isNew := claim(state)
	if !isNew {
		return nil, &Error{Err: ErrConfig,
			Reason: "another instance uses this state or has changed it, so commands would apply twice: pass a new one to each Machine"}
	}
	options = append(slices.Clip(options), Set("keep_initial", true))
	if !slices.ContainsFunc(options, func(option Option) bool { return option.name == "program" }) {
		options = append(options, Program(typeName(state)))
	}
	return c.openMachine(ctx, log, state, id, options)
}

// openMachine takes over the claim of the state, which is nil for a caller.
func (c *Client) openMachine(ctx context.Context, log string, state StateMachine, id stateID, options []Option) (*Machine, error) {
	running, stop := context.WithCancel(context.Background())
	m := &Machine{client: c, log: log, state: state, stateLock: make(chan struct{}, 1), stop: stop, done: make(chan struct{}),
		stateID: id, commands: map[C.uint64_t]*Result{}, syncs: map[C.uint64_t]*Result{}}
	err := c.callWithSettings(ctx, &c.closing, log, options, func(log *C.char, settings **C.char) C.int {
		var handle *C.struct_quorate_machine
		code := C.quorate_machine_open(c.handle, log, settings, &handle)
		if code == C.QUORATE_OK {
			m.handle, c.machines[m] = handle, struct{}{}
		}
		return code
	})
	if err != nil {
		stop()
		claimed.Delete(id)
		return nil, err
	}
	go m.run(running)
	return m, nil
}

// Submit sends a command without a sender, and waits for its result.
func (m *Machine) Submit(ctx context.Context, command []byte) ([]byte, error) {
	result, err := m.Send(ctx, Command{Data: command})
	if err != nil {
		return nil, err
	}
	return result.Wait(ctx)
}

// Send copies a command into the buffer, waiting only if that is full. After an error, the instance
// has not taken the command.
func (m *Machine) Send(ctx context.Context, command Command) (result *Result, err error) {
	var sender []byte
	if strings.Contains(command.Sender, "\x00") {
		return nil, invalid("the sender contains a NUL character: remove it")
	}
	if command.Sender != "" {
		sender = append([]byte(command.Sender), 0)
	}
	raw := C.struct_quorate_command{size: C.sizeof_struct_quorate_command, size_bytes: C.size_t(len(command.Data)),
		sequence: C.uint64_t(command.Sequence)}
	err = m.call(ctx, func() C.int {
		var ticket C.uint64_t
		code := C.submit_command(m.handle, raw, address(command.Data), address(sender), &ticket)
		if code == C.QUORATE_OK {
			m.client.unanswered = len(m.commands)
			result = &Result{future: future{client: m.client}}
			m.commands[ticket] = result
		}
		return code
	})
	return result, err
}

// Read runs a function that may read the state, but not change it. The state then has every command
// that any instance had applied before the call, so the read is linearizable. The function runs in the
// caller's goroutine, and the instance applies nothing meanwhile. After an error, it has not run.
func (m *Machine) Read(ctx context.Context, read func()) error {
	for {
		undoings, isCurrent := m.undoings.Load(), false
		err := m.readSynced(ctx, func() {
			if isCurrent = m.undoings.Load() == undoings; isCurrent {
				read()
			}
		})
		if err != nil || isCurrent {
			return err
		}
	}
}

func (m *Machine) readSynced(ctx context.Context, read func()) error {
	synced := &Result{future: future{client: m.client}}
	err := m.call(ctx, func() C.int {
		m.syncs[C.quorate_machine_sync(m.handle)] = synced
		return C.QUORATE_OK
	})
	if err != nil {
		return err
	}
	select {
	case <-synced.channel():
	case <-ctx.Done():
		return ctx.Err()
	}
	if synced.err != nil {
		return synced.err
	}
	select {
	case m.stateLock <- struct{}{}:
		defer m.unlockState()
		read()
		return nil
	case <-m.done:
		return m.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Status does not wait for the cluster.
func (m *Machine) Status() (MachineStatus, error) {
	raw := C.struct_quorate_machine_status{size: C.sizeof_struct_quorate_machine_status}
	err := m.call(context.Background(), func() C.int { return C.quorate_machine_status(m.handle, &raw) })
	return MachineStatus{uint64(raw.applied), uint64(raw.end), uint64(raw.snapshot), uint64(raw.epoch), time.Duration(raw.left_ns),
		uint64(raw.unpublished_bytes)}, err
}

// IsElected reports whether this instance holds the lease now.
func (m *Machine) IsElected() bool {
	status, _ := m.Status() // an instance that has ended is not elected
	return status.Left > 0
}

// RequestSnapshot lets this instance save soon, unless a snapshot has all that it has applied.
func (m *Machine) RequestSnapshot() error {
	return m.call(context.Background(), func() C.int { C.quorate_machine_request_snapshot(m.handle); return C.QUORATE_OK })
}

// Done is closed when the instance has ended. It then calls no more methods of its state.
func (m *Machine) Done() <-chan struct{} { return m.done }

// Err is nil while the instance runs. Then it is the cause of the end, which is ErrClosed after Close.
func (m *Machine) Err() error {
	m.client.lock.Lock()
	defer m.client.lock.Unlock()
	return m.err
}

// Close waits for a running method of the state. It then takes at most two seconds to publish the
// emitted records and to resign. Commands without a result are in doubt. Close fails only if the
// context ends first, and the instance then still ends.
func (m *Machine) Close(ctx context.Context) error {
	m.stop()
	select {
	case <-m.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// call is Client.call, but fails with the cause of the instance's end.
func (m *Machine) call(ctx context.Context, attempt func() C.int) error {
	err := m.client.call(ctx, &m.closed, attempt)
	if err == ErrClosed && m.Err() != nil {
		return m.Err()
	}
	return err
}

// end frees the handle, and fails the waiting calls.
func (m *Machine) end(cause error) {
	c := m.client
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.err == nil { // otherwise the client frees the handle
		C.quorate_machine_close(m.handle)
	}
	m.closed, m.err = true, cause
	doubt := &Error{Err: cause, inDoubt: true,
		Reason: fmt.Sprintf("the instance of log %q has ended, and the command may still apply: %v", m.log, cause)}
	for ticket := range m.commands {
		resolve(m.commands, ticket, nil, doubt)
	}
	for ticket := range m.syncs {
		resolve(m.syncs, ticket, nil, cause)
	}
	delete(c.machines, m)
	c.wake()
	c.wakeCallers()
	close(m.done)
}

// resolve ends the wait for a ticket, under the client's lock.
func resolve(waiting map[C.uint64_t]*Result, ticket C.uint64_t, reply []byte, err error) {
	if result := waiting[ticket]; result != nil {
		delete(waiting, ticket)
		result.reply = reply
		result.finish(err)
	}
}
