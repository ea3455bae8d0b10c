// Package markdown finds the commands of a page of the manual, so that tests can run them.
package markdown

import "strings"

// Block is a fenced block of the language sh.
type Block struct {
	Heading string // the last one above it
	Line    int    // of its first command
	Text    string
	Output  string // the block of the language text that follows it directly, if there is one
}

// ShellBlocks returns the blocks of a page, in order.
func ShellBlocks(text string) (blocks []Block) {
	var heading, fence, indent string
	follows := false // no prose has come since the last commands
	for i, line := range strings.Split(text, "\n") {
		switch bare := strings.TrimSpace(line); {
		case fence != "" && bare == "```":
			fence = ""
		case fence == "```sh":
			blocks[len(blocks)-1].Text += strings.TrimPrefix(line, indent) + "\n"
			follows = true
		case fence == "```text" && follows:
			blocks[len(blocks)-1].Output += bare + "\n"
		case fence != "":
		case strings.HasPrefix(bare, "```"):
			fence, indent = bare, line[:strings.Index(line, "`")]
			if fence == "```sh" {
				blocks = append(blocks, Block{Heading: heading, Line: i + 2})
			}
		case strings.HasPrefix(line, "#"):
			heading, follows = strings.TrimLeft(bare, "# "), false
		case bare != "":
			follows = false
		}
	}
	return blocks
}
