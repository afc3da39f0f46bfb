package kv

import (
	"container/heap"
	"encoding/binary"
	"encoding/gob"
	"io"
	"maps"
	"time"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

type item struct {
	Entry
	Deadline time.Time
}

// Store is the state of one instance. Snapshots have its exported fields.
type Store struct {
	Revision  uint64
	Items     map[string]item
	deadlines deadlines // It may also hold replaced items, but never at the top.
	changes   string    // the log
}

// NewStore returns the initial state, for quorate.Client.Machine.
func NewStore(name string) *Store {
	return &Store{changes: name + ".changes", Items: map[string]item{}}
}

// Apply takes the argument of Client.Set, and returns the new revision.
func (s *Store) Apply(step *quorate.Step, command []byte) []byte {
	entry, err := Decode(command)
	if err != nil {
		return step.Refuse(err.Error())
	}
	if entry.Revision != AnyRevision && entry.Revision != s.Items[entry.Key].Revision {
		return step.Refuse(ErrChanged.Error())
	}
	s.set(step, entry)
	defer s.OnTimer(step)
	return binary.BigEndian.AppendUint64(nil, s.Revision)
}

func (s *Store) set(step *quorate.Step, entry Entry) {
	s.Revision++
	entry.Revision = s.Revision
	if s.Items[entry.Key] = (item{entry, step.Time.Add(entry.TTL)}); !entry.Exists {
		delete(s.Items, entry.Key)
	} else if entry.TTL != 0 {
		heap.Push(&s.deadlines, s.Items[entry.Key])
	}
	check(step.Emit(s.changes, quorate.Record{Value: entry.Encode()}))
}

// OnTimer deletes the keys that have expired, and sets the timer for the next one.
func (s *Store) OnTimer(step *quorate.Step) {
	for len(s.deadlines) != 0 {
		next := s.deadlines[0]
		isCurrent := s.Items[next.Key].Revision == next.Revision
		if isCurrent && next.Deadline.After(step.Time) {
			check(step.SetTimer(next.Deadline))
			return
		}
		if heap.Pop(&s.deadlines); isCurrent {
			s.set(step, Entry{Key: next.Key})
		}
	}
}

// OnQuery returns the store's revision, and the entry of a key.
func (s *Store) OnQuery(key []byte) ([]byte, error) {
	return append(binary.BigEndian.AppendUint64(nil, s.Revision), s.Items[string(key)].Encode()...), nil
}

func (s *Store) FrozenCopy() quorate.Saver {
	return &Store{Revision: s.Revision, Items: maps.Clone(s.Items)}
}

func (s *Store) Save(snapshot io.Writer) error { return gob.NewEncoder(snapshot).Encode(s) }

func (s *Store) Load(snapshot io.Reader) error {
	*s = Store{changes: s.changes, Items: map[string]item{}}
	err := gob.NewDecoder(snapshot).Decode(s)
	for _, item := range s.Items {
		if item.TTL != 0 {
			heap.Push(&s.deadlines, item)
		}
	}
	return err
}

// deadlines is a heap. The revision breaks ties, so all instances delete keys in the same order.
type deadlines []item

func (d deadlines) Len() int      { return len(d) }
func (d deadlines) Swap(a, b int) { d[a], d[b] = d[b], d[a] }
func (d deadlines) Less(a, b int) bool {
	return d[a].Deadline.Before(d[b].Deadline) || d[a].Deadline.Equal(d[b].Deadline) && d[a].Revision < d[b].Revision
}
func (d *deadlines) Push(added any) { *d = append(*d, added.(item)) }
func (d *deadlines) Pop() any       { *d = (*d)[:len(*d)-1]; return nil }

func check(err error) {
	if err != nil {
		panic(err)
	}
}
