// What the peers with partitions and consumers share. Lane i appends to partition i % partitions.
//
// Every lane appends an empty record, a marker, before and after the load. The first marker opens the
// lane's connection and waits for its partition's replicas; the second tells a consumer where to stop.
package main

import (
	"flag"
	"sync"
)

var partitions = flag.Int("partitions", 1, "partitions to spread the lanes over")

type store struct {
	*cluster
	lanes     int
	following sync.WaitGroup
}

func open(addresses []string, lanes int) *store {
	s := &store{cluster: create(addresses, lanes), lanes: lanes}
	s.mark()
	return s
}

func (s *store) mark() {
	inParallel(s.lanes, func(lane int) { s.append(lane, [][]byte{{}}) })
}

// Passes on the records between the markers. Calls begun once it has all the first markers.
func (s *store) scan(each func([]byte), begun func()) {
	markers := 0
	s.consume(func(record []byte) bool {
		if len(record) > 0 {
			each(record)
		} else if markers++; markers == s.lanes {
			begun()
		}
		return markers < 2*s.lanes
	})
}

// Starts a consumer, and returns when it waits at the end of every partition.
func (s *store) follow(each func([]byte)) {
	begun := make(chan struct{})
	s.following.Go(func() { s.scan(each, func() { close(begun) }) })
	<-begun
}

// Ends the consumer of follow, reads everything again, and deletes the partitions.
func (s *store) read(each func([]byte)) {
	s.mark()
	s.following.Wait()
	s.scan(each, func() {})
	s.delete()
}
