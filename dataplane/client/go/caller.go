package quorate

/*
#include <quorate_machines.h>

// With a typed pointer, cgo accepts bytes that lie beside a Go pointer.
static int send_query(struct quorate_machine *machine, const uint8_t *data, size_t size_bytes,
		      uint64_t *ret_ticket)
{
	return quorate_machine_query(machine, data, size_bytes, 0, ret_ticket);
}
*/
import "C"

import "context"

// Caller uses a state machine whose instances run elsewhere. It has no state, and survives outages and
// the deaths of instances. Any goroutine may use it.
type Caller struct{ machine *Machine }

// Caller does not wait, so a later call reports a log that does not exist.
func (c *Client) Caller(ctx context.Context, log string) (*Caller, error) {
	machine, err := c.openMachine(ctx, log, nil, stateID{}, []Option{Set("caller", true)})
	if err != nil {
		return nil, err
	}
	return &Caller{machine}, nil
}

// Submit sends a command without a sender, and waits for its result.
func (c *Caller) Submit(ctx context.Context, command []byte) ([]byte, error) {
	return c.machine.Submit(ctx, command)
}

// Send is Machine.Send. It also waits while no instance can apply commands.
func (c *Caller) Send(ctx context.Context, command Command) (*Result, error) {
	return c.machine.Send(ctx, command)
}

// Query returns what OnQuery says of a state with every command that had a result before. It writes nothing.
func (c *Caller) Query(ctx context.Context, request []byte) ([]byte, error) {
	m := c.machine
	result := &Result{future: future{client: m.client}}
	err := m.call(ctx, func() C.int {
		var ticket C.uint64_t
		code := C.send_query(m.handle, address(request), C.size_t(len(request)), &ticket)
		if code == C.QUORATE_OK {
			m.client.unanswered = len(m.syncs)
			m.syncs[ticket] = result
		}
		return code
	})
	if err != nil {
		return nil, err
	}
	select {
	case <-result.channel():
		return result.reply, result.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Close leaves the commands without a result in doubt.
func (c *Caller) Close(ctx context.Context) error { return c.machine.Close(ctx) }
