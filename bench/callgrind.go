package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// costs are by the name of a function or a package.
type costs map[string]cost

// A cost leaves out the instructions of the functions that are called.
type cost struct{ instructions, calls int64 }

func (c costs) add(name string, more cost) {
	c[name] = cost{c[name].instructions + more.instructions, c[name].calls + more.calls}
}

func (c costs) instructions() (sum int64) {
	for _, one := range c {
		sum += one.instructions
	}
	return sum
}

func (c costs) byPackage() costs {
	packages := costs{}
	for name, one := range c {
		packages.add(packageOf(name), one)
	}
	return packages
}

func packageOf(function string) string {
	base := strings.LastIndexByte(function, '/') + 1
	name, _, found := strings.Cut(function[base:], ".")
	if !found { // such as memeqbody, or an address in a stripped binary
		return "(no package)"
	}
	return function[:base] + name
}

// functionDetail matches what would split one function into several: type arguments, and callgrind's depth of recursion.
var functionDetail = regexp.MustCompile(`\[.*\]|'\d+$`)

func functionName(symbol string) string {
	return strings.TrimPrefix(functionDetail.ReplaceAllString(symbol, ""), "galgo/internal/")
}

// addCallgrind adds a dump that was made with --compress-strings=no. It compares its sum with the dump's own, so that
// neither a cut file nor a line that it misreads gives a wrong count.
func (c costs) addCallgrind(dump string) error {
	var function, callee string
	var sum, total int64
	afterCall, lineNumber := false, 0
	for line := range strings.Lines(dump) {
		lineNumber++
		line = strings.TrimSuffix(line, "\n")
		key, value, _ := strings.Cut(line, "=")
		var n int64
		var err error
		switch {
		case key == "fn":
			function = functionName(value)
		case key == "cfn":
			callee = functionName(value)
		case key == "calls":
			n, err = numberAt(value, 0)
			c.add(callee, cost{calls: n})
			afterCall = true
		case strings.HasPrefix(line, "totals:"):
			total, err = numberAt(line, 1)
		case line == "" || !strings.Contains("0123456789+-*", line[:1]): // Only a line of costs begins with a position.
		case afterCall: // This is the cost of the callee, which has its own lines.
			afterCall = false
		default:
			n, err = numberAt(line, 1)
			c.add(function, cost{instructions: n})
			sum += n
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", lineNumber, err)
		}
	}
	if sum == 0 {
		return errors.New("callgrind has counted no instructions")
	}
	if sum != total {
		return fmt.Errorf("the functions have %d instructions, but the total is %d", sum, total)
	}
	return nil
}

// numberAt returns 0 for a missing field, because callgrind leaves out zeros at the end of a line.
func numberAt(line string, field int) (int64, error) {
	fields := strings.Fields(line)
	if field >= len(fields) {
		return 0, nil
	}
	return strconv.ParseInt(fields[field], 10, 64)
}
