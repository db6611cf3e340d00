// If the hotel is full, the flight is cancelled and the job is buried. A kick books nothing again.

export default ({ bookFlight, bookHotel, cancelFlight }) => ({
  async trips(job) {
    const flight = await job.step('flight', bookFlight);
    try {
      return await job.step('hotel', bookHotel);
    } catch (error) {
      await job.step('undo', () => cancelFlight(flight));
      throw error;
    }
  },
});
