//! Election timeouts that depend only on a seed (rule 8).

/// Draws timeouts, in ticks, from `ticks_min` up to but not including twice that number.
pub struct ElectionTimeout {
    random_state: u64,
    ticks_min: usize,
    ticks: usize,
}

impl ElectionTimeout {
    pub fn new(seed: u64, ticks_min: usize) -> Self {
        Self { random_state: seed, ticks_min, ticks: ticks_min }
    }

    /// Returns the timeout for the next tick. It changes whenever the election timer has restarted.
    pub fn for_tick(&mut self, elapsed_ticks: usize) -> usize {
        if elapsed_ticks == 0 {
            self.ticks = self.ticks_min + (self.next_random() % self.ticks_min as u64) as usize;
        }
        self.ticks
    }

    /// Returns the next number of the generator SplitMix64.
    fn next_random(&mut self) -> u64 {
        self.random_state = self.random_state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.random_state;
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    }
}
