// Package kv is a keyed store with compare-and-set, expiry and watches, as a state machine and its callers.
// A store named NAME needs the machine NAME, and a log NAME.changes with one partition.
package kv

import (
	"encoding/binary"
	"errors"
	"time"
)

// Entry is a key's state. Revisions rise with each change of any key.
type Entry struct {
	Key, Value string
	Exists     bool
	Revision   uint64        // of the key's latest change; from Get, 0 if the key does not exist
	TTL        time.Duration // from that change on; 0: the key never expires
}

const headBytes = 8 + 8 + 2 + 1

// Encode returns the form that commands, results and the log of changes have.
func (e Entry) Encode() []byte {
	data := make([]byte, headBytes, headBytes+len(e.Key)+len(e.Value))
	binary.BigEndian.PutUint64(data, e.Revision)
	binary.BigEndian.PutUint64(data[8:], uint64(e.TTL))
	binary.BigEndian.PutUint16(data[16:], uint16(len(e.Key)))
	if e.Exists {
		data[18] = 1
	}
	return append(append(data, e.Key...), e.Value...)
}

// Decode reverses Encode.
func Decode(data []byte) (Entry, error) {
	if len(data) < headBytes || int(binary.BigEndian.Uint16(data[16:])) > len(data)-headBytes {
		return Entry{}, errors.New("this is no entry")
	}
	rest, keyBytes := string(data[headBytes:]), binary.BigEndian.Uint16(data[16:])
	return Entry{rest[:keyBytes], rest[keyBytes:], data[18] != 0, binary.BigEndian.Uint64(data), time.Duration(binary.BigEndian.Uint64(data[8:]))}, nil
}
