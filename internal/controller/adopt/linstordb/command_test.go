package linstordb

import "testing"

func TestRootCause(t *testing.T) {
	const trace = "WARNING: noise\nException in thread \"main\" Wrapper\n\tat a\nCaused by: Outer\n\tat b\n" +
		"Caused by: NULL not allowed for column \"X\"; SQL statement:\nINSERT secret\n\tat c"
	if got := rootCause(trace); got != `NULL not allowed for column "X"` {
		t.Errorf("got %q", got)
	}
}
