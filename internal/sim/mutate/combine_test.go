package main

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

func TestCombinedProgramRunsTheSelectedMutation(t *testing.T) {
	originals := treeWith(t, `const limit = 1
type counter struct{ n int }
func (c *counter) add(by ...int) {
	c.n += by[0]
}
func twice[T int | int64](n T) (result T) {
	defer func() { result += limit }()
	return 2 * n
}
func blank(_ int) int {
	return 7
}
func main() {
	var c counter
	c.add(5)
	print(c.n, " ", twice(10), " ", blank(0))
}`)
	double := func(put string) edit { return edit{".", "twice", "return 2 * n\n", put} }
	mutants, err := originals.mutants([]mutation{
		{name: "two functions", edits: []edit{{".", "counter.add", "c.n += by[0]\n", "c.n -= by[0]\n"}, double("return n\n")}},
		{name: "a function and a constant", edits: []edit{double("return 0\n"), {".", "limit", "const limit = 1\n", "const limit = 2\n"}}},
		{name: "a signature", edits: []edit{{".", "blank", "func blank(_ int) int {\n", "func blank(_ uint) int {\n"}}},
		{name: "a parameter without a name", edits: []edit{{".", "blank", "return 7\n", "return 8\n"}}},
		{name: "the same function", edits: []edit{double("return 3 * n\n")}},
	})
	if err != nil {
		t.Fatal(err)
	}
	sources, numbers := combine(originals, mutants)
	if want := map[string]int{"two functions": 1, "a parameter without a name": 4, "the same function": 5}; !maps.Equal(numbers, want) {
		t.Errorf("numbers %v, want %v", numbers, want)
	}
	program := filepath.Join(t.TempDir(), "combined.exe")
	build := exec.Command("go", "build", "-o", program)
	for name, text := range sources {
		name = filepath.Join(originals.root, name)
		if err := os.WriteFile(name, text, 0o644); err != nil {
			t.Fatal(err)
		}
		build.Args = append(build.Args, name)
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for number, want := range map[int]string{0: "5 21 7", 1: "-5 11 7", 4: "5 21 8", 5: "5 31 7"} {
		t.Setenv(selectorEnv, strconv.Itoa(number))
		if got, err := exec.Command(program).CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("mutation %d prints %q, %v; want %q", number, got, err, want)
		}
	}
}
