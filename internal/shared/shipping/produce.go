package shipping

import (
	"context"
	"runtime"

	"golang.org/x/sync/errgroup"
)

// position is the end of a frame in a source.
type position struct {
	frames int64
	// crc is the CRC-32C of a native stream up to there.
	crc uint32
}

// job is a frame to be made, of ranges of a volume or of raw bytes of a native stream.
type job struct {
	ranges []Extent
	raw    []byte
	end    position
	answer chan frame
}

// producer makes the frames of a source side by side. As its channels are short, reading waits
// for whoever takes the frames.
type producer struct {
	src *Source
	// from is where to go on; skipped is told of the bytes before it.
	from    position
	skipped func(int64)

	jobs, ordered chan job
	buffers       freeList
}

// run hands the frames to take in their order; a frame's data is valid until take returns. The
// error is nil only if the source was read to its end.
func (p *producer) run(ctx context.Context, take func(frame) error) error {
	workers := min(runtime.GOMAXPROCS(0), 4)
	p.jobs, p.ordered = make(chan job), make(chan job, workers)
	p.buffers = newFreeList(2*workers+4, maxFrameBytes)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer close(p.jobs)
		defer close(p.ordered)
		if p.src.Native != nil {
			return p.planNative(ctx)
		}
		return p.planExtents(ctx)
	})
	for range workers {
		g.Go(p.compress)
	}
	g.Go(func() error { return p.collect(ctx, take) })
	return g.Wait()
}

func (p *producer) planExtents(ctx context.Context) error {
	c := cursor{left: p.src.Extents}
	for i := int64(0); ; i++ {
		ranges := c.next()
		if i < p.from.frames {
			p.skipped(total(ranges))
			continue
		}
		if len(ranges) == 0 && i > 0 {
			return nil
		}
		if err := p.submit(ctx, job{ranges: ranges, end: position{frames: i + 1}}); err != nil {
			return err
		}
	}
}

func (p *producer) submit(ctx context.Context, j job) error {
	j.answer = make(chan frame, 1)
	for _, to := range []chan<- job{p.ordered, p.jobs} {
		select {
		case to <- j:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (p *producer) compress() error {
	e, err := newEncoder()
	if err != nil {
		return err
	}
	defer e.z.Close()
	for j := range p.jobs {
		j.answer <- e.encode(p.src, j, p.buffers.get())
		p.buffers.put(j.raw)
	}
	return nil
}

func (p *producer) collect(ctx context.Context, take func(frame) error) error {
	for j := range p.ordered {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case f := <-j.answer:
			if f.err != nil {
				return f.err
			}
			if err := take(f); err != nil {
				return err
			}
			p.buffers.put(f.data)
		}
	}
	return nil
}

// freeList reuses buffers: garbage at the rate of a stream would double its memory.
type freeList struct {
	free  chan []byte
	bytes int
}

func newFreeList(buffers, bytes int) freeList { return freeList{make(chan []byte, buffers), bytes} }

// get gives an empty buffer with at least the list's capacity.
func (l freeList) get() []byte {
	select {
	case b := <-l.free:
		return b[:0]
	default:
		return make([]byte, 0, l.bytes)
	}
}

func (l freeList) put(b []byte) {
	if cap(b) < l.bytes {
		return
	}
	select {
	case l.free <- b:
	default:
	}
}
