package engine

import "galgo/internal/sys/buffer"

func init() { buffer.Poison() }
