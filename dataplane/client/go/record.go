package quorate

// #include <quorate_records.h>
// #include <stdlib.h>
import "C"

import (
	"time"
	"unsafe"
)

// Header is a named value of a record. Names may repeat.
type Header struct {
	Name  string
	Value []byte
}

// Record is what producers send and consumers return. It shares no memory with the library.
type Record struct {
	Value     []byte
	Key       []byte // nil: none, which differs from an empty key
	Headers   []Header
	Timestamp time.Time // of the producer's choice; zero: none

	// A consumer sets these; a producer ignores them.
	Partition   uint32
	Offset      uint64
	AppendTime  time.Time // the cluster's
	OpaqueCount uint64    // not 0: Value is a producer's verbatim batch, which takes so many offsets
}

// address is nil only for a nil slice.
func address(data []byte) *C.uint8_t {
	return (*C.uint8_t)(unsafe.SliceData(data))
}

// number passes a pointer to C's memory without cgo's check, which takes as long as the call.
func number(pointer unsafe.Pointer) C.uintptr_t {
	return C.uintptr_t(uintptr(pointer))
}

// copyHeaders puts the array and its texts into one block of C memory, which the caller frees.
func copyHeaders(headers []Header) *C.struct_quorate_header {
	used := len(headers) * C.sizeof_struct_quorate_header
	size := used + 1 // an empty text at the end still needs an address
	for _, header := range headers {
		size += len(header.Name) + len(header.Value)
	}
	memory := C.calloc(1, C.size_t(size)) // zeroed, or the garbage collector would see stale pointers
	if memory == nil {
		panic("quorate: out of memory")
	}
	raws := unsafe.Slice((*C.struct_quorate_header)(memory), len(headers))
	block := unsafe.Slice((*byte)(memory), size)
	for i, header := range headers {
		raws[i].name, raws[i].name_bytes = (*C.char)(unsafe.Pointer(&block[used])), C.size_t(len(header.Name))
		used += copy(block[used:], header.Name)
		raws[i].value, raws[i].value_bytes = unsafe.Pointer(&block[used]), C.size_t(len(header.Value))
		used += copy(block[used:], header.Value)
	}
	return &raws[0]
}

func recordOf(raw *C.struct_quorate_record) Record {
	record := Record{
		Value:      C.GoBytes(raw.value, C.int(raw.value_bytes)),
		Timestamp:  timeOf(raw.timestamp_ns),
		Partition:  uint32(raw.partition),
		Offset:     uint64(raw.offset),
		AppendTime: timeOf(raw.append_time_ns),
	}
	if raw.key != nil {
		record.Key = C.GoBytes(raw.key, C.int(raw.key_bytes))
	}
	for _, header := range unsafe.Slice(raw.headers, raw.header_count) {
		record.Headers = append(record.Headers,
			Header{C.GoStringN(header.name, C.int(header.name_bytes)), C.GoBytes(header.value, C.int(header.value_bytes))})
	}
	if raw.flags&C.QUORATE_RECORD_OPAQUE != 0 {
		record.OpaqueCount = uint64(raw.count)
	}
	return record
}

func timeOf(ns C.uint64_t) time.Time {
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(int64(ns/1e9), int64(ns%1e9))
}
