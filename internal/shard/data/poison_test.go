package data

import "galgo/internal/sys/buffer"

func init() { buffer.Poison() }
