package queue

// pageHeap orders the pages of a set by their earliest time, for container/heap. Each op asks what is due, and a set may have
// a hundred thousand pages.
type pageHeap []*page

func (h pageHeap) Len() int           { return len(h) }
func (h pageHeap) Less(i, j int) bool { return h[i].earliest < h[j].earliest }

func (h pageHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].rank, h[j].rank = i, j
}

func (h *pageHeap) Push(p any) {
	p.(*page).rank = len(*h)
	*h = append(*h, p.(*page))
}

func (h *pageHeap) Pop() any {
	last := len(*h) - 1
	p := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return p
}

// due returns the pages that have a run whose time has come, in no order. It gives up beyond a number of them.
func (h pageHeap) due(now uint64, most int) (pages []*page, complete bool) {
	visit := func(rank int) {
		if rank < len(h) && h[rank].earliest <= now {
			pages = append(pages, h[rank])
		}
	}
	visit(0)
	for i := 0; i < len(pages) && len(pages) <= most; i++ {
		visit(2*pages[i].rank + 1)
		visit(2*pages[i].rank + 2)
	}
	return pages, len(pages) <= most
}
