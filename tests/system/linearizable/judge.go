package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
	"quorate.invalid/quorate.git/dataplane/client/go"
)

func partition(operations []porcupine.Operation, keyOf func(input any) string) [][]porcupine.Operation {
	byKey := map[string][]porcupine.Operation{}
	for _, operation := range operations {
		key := keyOf(operation.Input)
		byKey[key] = append(byKey[key], operation)
	}
	return slices.Collect(maps.Values(byKey))
}

// model is one register for each key. Every operation returns the value that it finds.
var model = porcupine.Model{
	Partition: func(operations []porcupine.Operation) [][]porcupine.Operation {
		return partition(operations, func(input any) string { return input.(request).Key })
	},
	Init: func() any { return "" },
	Step: func(value, input, found any) (bool, any) {
		if asked := input.(request); asked.Verb == "swap" {
			return found == value, asked.Value
		}
		return found == value, value
	},
	DescribeOperation: func(input, found any) string {
		asked := input.(request)
		return fmt.Sprint(asked.Verb, " ", asked.Key, " ", asked.Value, " -> ", found)
	},
}

// readOutputs waits for the output of the last swap.
func readOutputs(client *quorate.Client, log string, limit time.Duration) (outputs []output) {
	consumer := must(client.Consumer(ctx, log, quorate.Follow()))
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		var record output
		check(json.Unmarshal(must(consumer.Next(limited)).Value, &record))
		if outputs = append(outputs, record); record.Value == lastValue {
			return outputs
		}
	}
}

// checkOutputs demands one output for each answered swap, at most one for a swap in doubt, and no
// others but ticks. They must be in the order in which the swaps applied.
func checkOutputs(operations []porcupine.Operation, outputs []output) error {
	missing, values := map[string]porcupine.Operation{}, map[string]string{}
	for _, operation := range operations {
		if asked := operation.Input.(request); asked.Verb == "swap" {
			missing[asked.Value] = operation
		}
	}
	for i, record := range outputs {
		if record.Number != i+1 || i > 0 && record.TimeNs < outputs[i-1].TimeNs {
			return fmt.Errorf("output %d is out of order: %+v", i+1, record)
		}
		if record.Key == "" {
			continue
		}
		swap, isMissing := missing[record.Value]
		if !isMissing {
			return fmt.Errorf("a swap has applied twice, or although it was refused: %+v", record)
		}
		if record.Earlier != values[record.Key] || swap.Return != unanswered && record.Earlier != swap.Output {
			return fmt.Errorf("%+v follows the value %q, and its caller got %q", record, values[record.Key], swap.Output)
		}
		values[record.Key] = record.Value
		delete(missing, record.Value)
	}
	for value, swap := range missing {
		if swap.Return != unanswered {
			return fmt.Errorf("the swap of %s has no output", value)
		}
	}
	return nil
}

// settle gives each swap in doubt the result that its output has, or drops it if it has not applied. This
// spares Porcupine a search, and hides nothing: no linearization explains a value without its swap.
func settle(operations []porcupine.Operation, outputs []output) (settled []porcupine.Operation) {
	earlier := map[string]string{}
	for _, record := range outputs {
		earlier[record.Value] = record.Earlier
	}
	for _, operation := range operations {
		hasApplied := true
		if operation.Return == unanswered {
			operation.Output, hasApplied = earlier[operation.Input.(request).Value]
		}
		if hasApplied {
			settled = append(settled, operation)
		}
	}
	return settled
}

func without(verb string, operations []porcupine.Operation) (kept []porcupine.Operation) {
	for _, operation := range operations {
		if operation.Input.(request).Verb != verb {
			kept = append(kept, operation)
		}
	}
	return kept
}

// forge returns the outputs with a swap that applies twice, without the last one, and with two in the wrong order.
func forge(outputs []output) [][]output {
	last := len(outputs) - 1
	again := outputs[last]
	again.Number, again.Earlier = again.Number+1, again.Value
	reordered := append([]output{outputs[1], outputs[0]}, outputs[2:]...)
	return [][]output{append(outputs[:last+1:last+1], again), outputs[:last], reordered}
}

// judge prints its findings as JSON. If the history is not linearizable, it draws it as a web page.
func judge(client *quorate.Client, h *history, picture string, keyed map[string]any) {
	limit := patience + time.Since(h.began)
	outputs := readOutputs(client, outputLogs[0], limit)
	settled := settle(h.operations, outputs)
	result := porcupine.CheckOperationsTimeout(model, without("peek", settled), limit)
	if result == porcupine.Illegal {
		for _, part := range model.Partition(without("peek", settled)) {
			if result, details := porcupine.CheckOperationsVerbose(model, part, limit); result == porcupine.Illegal {
				check(porcupine.VisualizePath(model, details, picture))
				break
			}
		}
	}
	for _, record := range outputs {
		if record.Key == "" {
			h.count("tick")
		}
	}
	forged := []bool{}
	for _, forgery := range forge(outputs) {
		forged = append(forged, checkOutputs(h.operations, forgery) != nil)
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"history":         result,
		"with_peeks":      porcupine.CheckOperationsTimeout(model, settled, limit),
		"outputs":         fmt.Sprint(checkOutputs(h.operations, outputs)),
		"copies_agree":    reflect.DeepEqual(outputs, readOutputs(client, outputLogs[1], limit)),
		"forgeries_found": forged,
		"keyed":           keyed,
		"counts":          h.counts,
	}))
}
