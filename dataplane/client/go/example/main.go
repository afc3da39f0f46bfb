// A replicated counter. Each run is a new instance, which adds 1. In this folder:
//
//	quorate dev -- sh -c 'quorate machine create counter && go run . && go run .'
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"strconv"

	"quorate.invalid/quorate.git/dataplane/client/go"
)

type counter struct{ sum int }

func (c *counter) Apply(step *quorate.Step, command []byte) []byte {
	amount, err := strconv.Atoi(string(command))
	if err != nil {
		return step.Refuse("not a number")
	}
	c.sum += amount
	return []byte(strconv.Itoa(c.sum))
}

func (c *counter) Save(snapshot io.Writer) error {
	_, err := fmt.Fprint(snapshot, c.sum)
	return err
}

func (c *counter) Load(snapshot io.Reader) error {
	_, err := fmt.Fscan(snapshot, &c.sum)
	return err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, state := context.Background(), &counter{}
	client, err := quorate.Connect(ctx, "", "") // the cluster that the quorate command would use
	check(err)
	defer client.Close(ctx)
	machine, err := client.Machine(ctx, "counter", state)
	check(err)

	check(machine.Read(ctx, func() { fmt.Println("before:", state.sum) }))
	sum, err := machine.Submit(ctx, []byte("+1"))
	check(err)
	fmt.Printf("after: %s\n", sum)
}
