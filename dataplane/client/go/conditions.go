package quorate

// #include <quorate_records.h>
// #include <stdlib.h>
import "C"

import (
	"cmp"
	"context"
	"unsafe"
)

// Fence is a fence that a producer has taken.
type Fence struct {
	Epoch uint64 // grows with every change of the partition's fence
	End   uint64 // the records of earlier writers lie below this offset
}

// Fence takes a partition's fence. All other writers then get ErrFenced, until one of them takes or
// lifts the fence. If the context ends the wait, the producer may still take the fence: call again.
func (p *Producer) Fence(ctx context.Context, partition uint32) (Fence, error) {
	var epoch, end C.uint64_t
	err := p.client.call(ctx, &p.closing, func() C.int {
		return C.quorate_writer_fence(p.handle, C.uint32_t(partition), 0, &epoch, &end)
	})
	return Fence{uint64(epoch), uint64(end)}, err
}

// LiftFence lifts a partition's fence, whoever holds it.
func (p *Producer) LiftFence(ctx context.Context, partition uint32) error {
	return p.client.call(ctx, &p.closing, func() C.int {
		return C.quorate_writer_lift_fence(p.handle, C.uint32_t(partition), 0)
	})
}

// SendAt queues records that the partition stores all from offset on, or not at all: then the
// delivery fails with ErrConflict. The delivery is the first record's, and stands for all.
func (p *Producer) SendAt(ctx context.Context, partition uint32, offset uint64, records ...Record) (*Delivery, error) {
	if len(records) == 0 {
		return nil, invalid("SendAt has no records: give at least one")
	}
	raws := make([]C.struct_quorate_record, len(records))
	defer freeRecords(raws)
	for i := range records {
		if err := copyRecord(&raws[i], &records[i]); err != nil {
			return nil, err
		}
	}
	raws[0].flags = C.QUORATE_RECORD_PARTITION | C.QUORATE_RECORD_OFFSET
	raws[0].partition, raws[0].offset = C.uint32_t(partition), C.uint64_t(offset)
	var first *Delivery
	err := p.client.call(ctx, &p.closing, func() C.int {
		var taken C.size_t
		code := C.quorate_writer_send_many(p.handle, &raws[0], C.size_t(len(raws)), 0, &taken)
		for range taken {
			first = cmp.Or(first, p.track())
		}
		return code
	})
	return first, err
}

// copyRecord puts all that raw points to into C memory, because C may see no Go pointer in an array.
func copyRecord(raw *C.struct_quorate_record, record *Record) error {
	ns, err := nanoseconds(record.Timestamp)
	raw.size, raw.timestamp_ns = C.sizeof_struct_quorate_record, C.uint64_t(ns)
	raw.value, raw.value_bytes = C.CBytes(record.Value), C.size_t(len(record.Value))
	if record.Key != nil {
		raw.key, raw.key_bytes = C.CBytes(record.Key), C.size_t(len(record.Key))
	}
	if len(record.Headers) != 0 {
		raw.headers, raw.header_count = copyHeaders(record.Headers), C.size_t(len(record.Headers))
	}
	return err
}

func freeRecords(raws []C.struct_quorate_record) {
	for _, raw := range raws {
		C.free(raw.value)
		C.free(raw.key)
		C.free(unsafe.Pointer(raw.headers))
	}
}
