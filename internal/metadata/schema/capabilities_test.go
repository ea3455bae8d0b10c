package schema

import (
	"fmt"
	"strings"
	"testing"
)

// A node of an earlier release stops at an operation that it does not know, so a new one must not be left out of the table.
func TestEveryOperationHasItsLevel(t *testing.T) {
	want := map[Level]string{
		Level6: "[1 3 64 65 67 68 96 97 98 99 100 101 102 103 104 105 106 107 108 110 111 113 114 116 117 118 120 121 122 123 124 125 " +
			"126 128 129 130 131 132 133 134 135 136 137 138 139 140 141 142 143 144 145 146 147 148 149 150 240 241 242 243]",
		Level7: "[94 95 119]",
	}
	for level := LevelServed; level <= LevelKnown; level++ {
		var added []int
		for number := range 256 {
			op := Operation(number)
			if operationNames[op] == "" || level.CheckOperation(op) != nil {
				continue
			}
			below := (level - 1).CheckOperation(op)
			if level == LevelServed || below != nil {
				added = append(added, number)
			}
			if below != nil && !strings.HasSuffix(below.Error(), fmt.Sprintf(" needs a cluster at level %d; run galgo cluster upgrade", level)) {
				t.Errorf("%v is refused with %q", op, below)
			}
		}
		if fmt.Sprint(added) != want[level] {
			t.Errorf("level %d adds the operations %v, want %s", level, added, want[level])
		}
	}
}
