package v1

import "testing"

const goldenReceipt = "AQEAAAACAAAAAAAAAAMAAAAAAAAABAAAAAAAAAAFAAAAadNOJQ"

func TestReceiptBytes(t *testing.T) {
	want := receipt{partition: 1, epoch: 2, holder: 3, offset: 4, lease: 5}
	if got, ok := parseReceipt(goldenReceipt); !ok || got != want {
		t.Errorf("got %+v, %t", got, ok)
	}
	for i := range goldenReceipt {
		damaged := []byte(goldenReceipt)
		damaged[i] ^= 2
		if got, ok := parseReceipt(string(damaged)); ok {
			t.Errorf("%s is taken for %+v", damaged, got)
		}
	}
}

func FuzzReceipt(f *testing.F) {
	f.Add(goldenReceipt)
	f.Fuzz(func(t *testing.T, text string) {
		if c, ok := parseReceipt(text); ok && string(c.append([]byte("x"))) != "x"+text {
			t.Errorf("%+v has another text", c)
		}
	})
}
