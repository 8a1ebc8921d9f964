package node

import (
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// tree is an object with its child objects.
type tree struct {
	Name        string  `json:"name"`
	Description string  `json:"description"`
	Children    []*tree `json:"children"`
	color       table.Color
}

func newTree(name, description string, color table.Color) *tree {
	return &tree{Name: name, Description: description, Children: []*tree{}, color: color}
}

func (t *tree) add(child *tree) *tree {
	t.Children = append(t.Children, child)
	return child
}

// treeChars holds the characters with which a tree is drawn.
type treeChars struct{ trunk, branch, last string }

func treeCharsFor(utf8 bool) treeChars {
	if utf8 {
		return treeChars{"│", "├───", "└───"}
	}
	return treeChars{"|", "|---", "+---"}
}

// print draws the object and, below it, its children, each preceded by a spacer line. indent is the prefix of
// all lines after the first.
func (t *tree) print(c *cli.Call, chars treeChars, indent string) {
	c.Printf("%s (%s)\n", c.Paint(t.Name, t.color), t.Description)
	for i, child := range t.Children {
		branch, next := chars.branch, chars.trunk
		if i == len(t.Children)-1 {
			branch, next = chars.last, " "
		}
		c.Printf("%[1]s   %[2]s\n%[1]s   %[3]s", indent, chars.trunk, branch)
		child.print(c, chars, indent+"   "+next)
	}
}
