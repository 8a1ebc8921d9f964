package view

import "testing"

func TestAllTemplatesParse(t *testing.T) {
	templates, err := New(Files(), "test")
	if err != nil || len(templates.pages) == 0 {
		t.Fatal("no templates:", err)
	}
	for name, parse := range templates.pages {
		if _, err := parse(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
