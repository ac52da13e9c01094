package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// A pair holds the values of two Redis keys, or of one Riak key. Zero stands for an absent key.
type pair [2]int64

type verb int

const (
	read verb = iota
	write
	remove
	swapIfEqual // Writes the first key if it has the expected value.
	increment
	rename // Moves the first key to the second.
)

type call struct {
	verb     verb
	values   pair
	expected int64
}

type reply struct {
	values  pair // Of read and increment.
	applied bool // Of swapIfEqual and rename.
	unknown bool
}

func apply(state pair, c call) (pair, reply) {
	switch c.verb {
	case write:
		return c.values, reply{}
	case remove:
		return pair{}, reply{}
	case swapIfEqual:
		if state[0] != c.expected {
			return state, reply{}
		}
		return pair{c.values[0], state[1]}, reply{applied: true}
	case increment:
		next := pair{state[0] + 1, state[1] + 1}
		return next, reply{values: next}
	case rename:
		if state[0] == 0 {
			return state, reply{}
		}
		return pair{0, state[0]}, reply{applied: true}
	}
	return state, reply{values: state}
}

var model = porcupine.Model{
	Init: func() any { return pair{} },
	Step: func(state, input, output any) (bool, any) {
		next, expected := apply(state.(pair), input.(call))
		return output.(reply).unknown || output.(reply) == expected, next
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v: %+v", input, output) },
}
