package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
	"quorate.invalid/quorate.git/dataplane/client/go"
	"quorate.invalid/quorate.git/dataplane/client/go/example/kv"
)

// cell is the state of one key, and the Output of an operation. A refused change has the revision 0.
type cell struct {
	value    string
	revision uint64
}

// keyedModel has a kv.Entry as each Input. One that does not exist stands for a Get.
var keyedModel = porcupine.Model{
	Partition: func(operations []porcupine.Operation) [][]porcupine.Operation {
		return partition(operations, func(input any) string { return input.(kv.Entry).Key })
	},
	Init: func() any { return cell{} },
	Step: func(state, input, output any) (bool, any) {
		change, before, found := input.(kv.Entry), state.(cell), output.(cell)
		if !change.Exists {
			return found == before, before
		}
		if change.Revision != kv.AnyRevision && change.Revision != before.revision {
			return found.revision == 0, before
		}
		return found.revision > before.revision, found
	},
}

// keyedHistory has no operation in doubt, because a kv.Client repeats those.
type keyedHistory struct {
	began      time.Time
	lock       sync.Mutex
	operations []porcupine.Operation
}

func (h *keyedHistory) ask(store *kv.Client, change kv.Entry) (found cell) {
	call := time.Since(h.began)
	if !change.Exists {
		entry, _, err := store.Get(ctx, change.Key)
		check(err)
		found = cell{entry.Value, entry.Revision}
	} else if revision, err := store.Set(ctx, change); !errors.Is(err, kv.ErrChanged) {
		found = cell{change.Value, must(revision, err)}
	}
	h.lock.Lock()
	defer h.lock.Unlock()
	h.operations = append(h.operations, porcupine.Operation{Input: change, Output: found, Call: int64(call), Return: int64(time.Since(h.began))})
	return found
}

func (h *keyedHistory) run(store *kv.Client, id int, isOver *atomic.Bool) {
	for number := 0; !isOver.Load(); number++ {
		time.Sleep(time.Duration(rand.Intn(10000)) * time.Microsecond)
		change := kv.Entry{Key: fmt.Sprint(int(time.Since(h.began)/keyLife), ".", rand.Intn(2))}
		if number%10 == 0 {
			change.Key = "watched"
		}
		if change.Revision = h.ask(store, change).revision; number%3 == 0 {
			change.Revision = kv.AnyRevision
		}
		change.Value, change.Exists = fmt.Sprint(id, ".", number), true
		h.ask(store, change)
	}
}

// isWatched waits until the watch has passed on as many entries as the key has had, and compares them.
func isWatched(changes []porcupine.Operation, watched <-chan kv.Entry) bool {
	for _, change := range changes {
		if change.Input.(kv.Entry).Key == "watched" {
			select {
			case entry := <-watched:
				if (cell{entry.Value, entry.Revision}) != change.Output {
					return false
				}
			case <-time.After(patience):
				return false
			}
		}
	}
	return true
}

// callKeyedStore starts the callers. The returned function ends them, and judges their history.
func callKeyedStore(client *quorate.Client) func() map[string]any {
	h, watched := &keyedHistory{began: time.Now()}, make(chan kv.Entry, 1<<16)
	watching, stop := context.WithCancel(ctx)
	var isOver atomic.Bool
	var running sync.WaitGroup
	go must(kv.Open(ctx, client, "kv")).Watch(watching, "watched", func(entry kv.Entry) { watched <- entry })
	<-watched
	for id := range 4 {
		running.Go(func() { h.run(must(kv.Open(ctx, client, "kv")), id, &isOver) })
	}
	return func() map[string]any {
		defer stop()
		isOver.Store(true)
		running.Wait()
		asked := slices.DeleteFunc(slices.Clone(h.operations), func(o porcupine.Operation) bool { return !o.Input.(kv.Entry).Exists })
		changes := slices.DeleteFunc(slices.Clone(asked), func(o porcupine.Operation) bool { return o.Output == cell{} })
		slices.SortFunc(changes, func(a, b porcupine.Operation) int { return int(a.Output.(cell).revision - b.Output.(cell).revision) })
		last := changes[len(changes)-1]
		stale := porcupine.Operation{Input: kv.Entry{Key: last.Input.(kv.Entry).Key}, Output: cell{}, Call: last.Return + 1, Return: last.Return + 2}
		return map[string]any{"changes": len(changes), "conflicts": len(asked) - len(changes), "is_watched": isWatched(changes, watched),
			"history":        porcupine.CheckOperationsTimeout(keyedModel, h.operations, patience),
			"with_a_forgery": porcupine.CheckOperationsTimeout(keyedModel, append(h.operations, stale), patience)}
	}
}
